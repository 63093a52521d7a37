//! The command `forget`.

use super::{Admin, named};
use crate::args::Target;
use crate::failure::Failure;
use crate::output;
use hobnob_admin::api::{ForgetBody, ForgottenBody};

pub(super) async fn forget(node: String, target: &Target) -> Result<(), Failure> {
    let admin = Admin::of(target)?;
    let answer = admin.post("/forget", &ForgetBody { node }).await?;
    let forgotten: ForgottenBody = answer.value;
    let who = named(forgotten.name.as_deref(), forgotten.address);
    let text = format!("forgot {who}, which had {}", forgotten.state);
    output::result(target.output, &forgotten, &text)
}
