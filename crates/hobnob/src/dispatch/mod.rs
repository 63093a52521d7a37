//! Runs handlers.

mod chain;
mod inbox;
mod laps;
pub(crate) mod local;
mod registry;
mod streams;

pub(crate) use inbox::{Inbox, Running, answer_too_large, run};
pub(crate) use laps::Laps;
pub(crate) use registry::{BY_NUMBER, Handlers};
