// What is said of bad links. Pure, like the verdict.

import { clock, label, many, millis, percent } from './ui.js';

/** From here on a link counts as losing, or as slow beside what it was. */
const LOSING = 0.01;
const SLOW_TIMES = 4;
const SLOW_MILLIS = 5;
/** For so many seconds a link must be slow: a busy moment of a machine is no news, and takes some round trips to be forgotten. */
const SLOW_FOR = 10;
/** A node with so many bad links is the trouble itself, not each of its links. */
const OWN = 4;
/** For so many nodes this is looked into. More are not shown. */
const NODES = 6;

export const isLosing = (link) => link.loss >= LOSING;
export const isSlow = (link) => link.rtt >= SLOW_MILLIS && link.rtt >= SLOW_TIMES * link.usual;

export const isBad = (link) => isLosing(link) || link.slowFor >= SLOW_FOR;

/** Notes on each link for how many seconds it has been slow, and when this page first saw it bad. */
export function lasting(links, before, at) {
  const key = ({ a, b }) => `${a} ${b}`;
  const known = new Map(before.map((link) => [key(link), link]));
  for (const link of links) {
    const { slowFor = 0, noticed = at } = known.get(key(link)) ?? {};
    link.slowFor = isSlow(link) ? slowFor + 1 : 0;
    if (isBad(link)) link.noticed = noticed;
  }
}

/** Links are measured only while a page is open, so the trouble may be older than this says. */
const dated = (finding, links) => (
  { ...finding, why: `${finding.why} Noticed at ${clock(Math.min(...links.map((link) => link.noticed)))}.` });

/** A finding for each node that has many bad links, and one for each other bad link. */
export function troubles(store, links) {
  const findings = [];
  let rest = links;
  while (findings.length < NODES) {
    const ends = [...Map.groupBy(rest.flatMap(({ a, b }) => [a, b]), (end) => end)];
    const [node, { length }] = ends.reduce((worst, end) => (end[1].length > worst[1].length ? end : worst), ['', []]);
    if (length < OWN) break;
    const isOwn = ({ a, b }) => a === node || b === node;
    const own = rest.filter(isOwn);
    findings.push(dated(ofNode(store.members.get(node) ?? { address: node }, own), own));
    rest = rest.filter((link) => !isOwn(link));
  }
  return [...findings, ...rest.map((link) => dated(ofLink(store, link), [link]))];
}

function ofNode(node, links) {
  const losing = links.filter(isLosing);
  const mean = (some, key) => some.reduce((sum, link) => sum + link[key], 0) / some.length;
  const others = many(links.length, 'other');
  return 2 * losing.length >= links.length
    ? { state: 'losing', who: [node], what: 'losing',
      why: `${percent(mean(losing, 'loss'))} of the datagrams between it and ${others} are lost. Look at its machine and its network.` }
    : { state: 'slow', who: [node], what: 'slow',
      why: `Round trips to ${others} take ${millis(mean(links, 'rtt'))}; ${millis(mean(links, 'usual'))} is usual. Look at how busy its machine is.` };
}

function ofLink(store, link) {
  const ends = [link.a, link.b].map((address) => store.members.get(address)).filter(Boolean);
  if (link.loss === 1) {
    return { state: 'losing', who: ends, what: 'cut off', why: 'Nothing gets from one to the other and back. Let UDP through between them.' };
  }
  return isLosing(link)
    ? { state: 'losing', who: ends, what: 'losing', why: `${percent(link.loss)} of the datagrams between them are lost. Look at the network there.` }
    : { state: 'slow', who: ends, what: 'slow', why: `A round trip takes ${millis(link.rtt)}; ${millis(link.usual)} is usual.` };
}

/** What is bad, for the title. */
export function named(findings, links) {
  const [{ who }] = findings;
  if (findings.length === 1 && who.length === 1) return `the links of ${label(who[0])} are bad`;
  return `${many(links.length, 'link')} ${links.length === 1 ? 'is' : 'are'} bad`;
}
