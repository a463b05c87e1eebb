//! Runs the program of a custom action: without a shell, and as the account that the host's own policy names.

use catalogue::custom::program::{PARAMETER, Program, placeholder};
use catalogue::{Impact, Json as _};
use host::ActionError;
use serde_json::{Map, Value};

use super::host_run::{self, Account};
use super::users;
use crate::context::Context;
use crate::guard::{AllowedProgram, programs};

/// How much JSON a program may print. The fields that are taken from it must fit into an output.
const JSON_BYTES_MAX: usize = 4 << 20;

/// # Errors
/// Those of `host.run`; `invalid_parameters` for a value that would be an option; `bad_output` if the program prints no
/// JSON object although the action returns fields.
pub async fn run(program: Program, context: Context) -> Result<Value, ActionError> {
    let allowed = programs::find(&context.environment.programs, &program)
        .map_err(|why| ActionError::new("denied", why))?;
    run_allowed(program, allowed, &context)
        .await
        .map_err(|mut error| {
            // A program that only reads has had no effect, however it has ended.
            error.uncertain &= allowed.impact > Impact::Collect;
            error
        })
}

async fn run_allowed(
    program: Program,
    allowed: &AllowedProgram,
    context: &Context,
) -> Result<Value, ActionError> {
    let user = users::look_up(&allowed.user, &context.cancel).await?;
    let denied = |why: &str| Err(ActionError::new("denied", why));
    if !host::privileges::is_administrator() {
        return denied("this agent does not run as root, so it cannot give a program another account");
    }
    let Some(gid) = user.gid.filter(|gid| *gid != 0 && user.uid != 0) else {
        return denied(
            "the program's `user` in agent.toml has the id or the group of root: give it another account",
        );
    };
    let mut given = context.parameters.as_object().cloned().unwrap_or_default();
    given.remove(PARAMETER);
    let launch = catalogue::host::Run {
        program: program.command[0].clone().into(),
        arguments: arguments(&program.command[1..], &given)?,
        stdin: Value::Object(given).to_string(),
        accept: program.accept,
    };
    let account = Account {
        uid: user.uid,
        gid,
        home: user.home,
    };
    let ended = host_run::run_as(launch, Some(account), JSON_BYTES_MAX, &context.cancel).await?;
    if program.returns.is_empty() {
        return Ok(ended.exited.to_json());
    }
    let mut printed: Map<String, Value> = serde_json::from_slice(&ended.stdout).map_err(|error| {
        let message = format!("the program must print one JSON object of at most 4 MiB, because its action has `returns`: {error}");
        ActionError::new("bad_output", message).uncertain()
    })?;
    printed.retain(|name, value| program.returns.contains(name) && !value.is_null());
    Ok(printed.into())
}

/// Fills the placeholders. A list becomes one argument for each item, and a parameter that is not given becomes none.
fn arguments(declared: &[String], given: &Map<String, Value>) -> Result<Vec<String>, ActionError> {
    let (mut all, mut have_options_ended) = (Vec::new(), false);
    for argument in declared {
        let Some(name) = placeholder(argument) else {
            have_options_ended |= argument == "--";
            all.push(argument.clone());
            continue;
        };
        let values = match given.get(name) {
            None | Some(Value::Null) => &[],
            Some(Value::Array(items)) => items.as_slice(),
            Some(one) => std::slice::from_ref(one),
        };
        for value in values {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            if text.starts_with('-') && !have_options_ended {
                let message = format!(
                    "`{name}` begins with `-`, so the program would take it for an option. To allow that, put `--` before it in the command"
                );
                return Err(ActionError::new("invalid_parameters", message));
            }
            all.push(text);
        }
    }
    Ok(all)
}
