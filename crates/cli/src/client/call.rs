//! The commands `request` and `send`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use hobnob::Capsule;

use super::Admin;
use crate::args::{DataArgs, RequestArgs, SendArgs};
use crate::config::read_file;
use crate::failure::Failure;
use crate::output::{self, Format, Table};
use hobnob_admin::api::{Data, RequestBody, SendBody, SendReport};

/// The largest file that is sent: the mesh's own default maximum of a message.
const MAX_FILE_BYTES: u64 = 16 << 20;

pub(super) async fn request(args: RequestArgs) -> Result<(), Failure> {
    let admin = Admin::of(&args.target)?;
    let body = RequestBody {
        command: args.command,
        to: args.to,
        data: data(args.data)?,
        timeout: args.timeout.map(|timeout| timeout.as_secs_f64()),
    };
    let response = admin.post::<Data>("/request", &body).await?.into_body();
    let answer = capsule(&body.data, &response);
    match (args.target.output, answer, &response.text) {
        (Format::Table, Some(answer), _) => output::json_line(&answer),
        (Format::Table, None, Some(text)) => output::text(text),
        _ => output::json_line(&response),
    }
}

/// Returns the answer to a capsule, if it is a capsule too. Typed commands answer with one.
fn capsule(asked: &Data, answer: &Data) -> Option<Capsule> {
    asked.json.as_ref()?;
    let text = answer.text.as_ref().map(|text| text.clone().into_bytes());
    let decoded = || BASE64.decode(answer.base64.as_ref()?).ok();
    Capsule::unpack(&text.or_else(decoded)?).ok()
}

pub(super) async fn send(args: SendArgs) -> Result<(), Failure> {
    let admin = Admin::of(&args.target)?;
    let body = SendBody {
        command: args.command,
        to: args.receivers.to,
        to_type: args.receivers.to_type,
        data: data(args.data)?,
        limit: args.limit.map(usize::from),
        unreliable: args.unreliable,
        timeout: args.timeout.map(|timeout| timeout.as_secs_f64()),
    };
    let report = admin.post::<SendReport>("/send", &body).await?.into_body();
    match args.target.output {
        Format::Json => output::json(&report)?,
        Format::Table => output::line(&table(&report))?,
    }
    if report.failed == 0 {
        Ok(())
    } else {
        Err(Failure::Reported)
    }
}

fn data(args: DataArgs) -> Result<Data, Failure> {
    let mut data = Data {
        text: args.data,
        ..Data::default()
    };
    if let Some(json) = args.json {
        data.json = Some(object(&json)?);
    }
    if let Some(path) = args.file {
        let bytes = read_file(&path, MAX_FILE_BYTES).map_err(|reason| {
            Failure::usage(format!("--file: cannot read {}: {reason}", path.display()))
        })?;
        data.base64 = Some(BASE64.encode(bytes));
    }
    Ok(data)
}

fn object(json: &str) -> Result<serde_json::Value, Failure> {
    let reason = match serde_json::from_str(json) {
        Ok(value @ serde_json::Value::Object(_)) => return Ok(value),
        Ok(_) => "not an object".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(Failure::usage(format!(
        "--json: expected an object such as {{\"title\": \"tea\"}}: {reason}"
    )))
}

fn table(report: &SendReport) -> String {
    let mut table = Table::new(["ADDRESS", "RESULT"]);
    for result in &report.results {
        let outcome = match &result.problem {
            Some(problem) => &problem.error,
            None => "ok",
        };
        table.row([result.address.to_string().as_str(), outcome]);
    }
    table.render()
}
