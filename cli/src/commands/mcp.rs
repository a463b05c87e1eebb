//! `mcp`: serves an assistant on standard input and output.

use super::{context, identity, playbook, runtime};
use crate::{
    args::Global,
    error::{CliError, Result},
    exit_codes,
};

pub fn run(global: &Global, allow_start: bool) -> Result<u8> {
    let client = identity::client(&context(global)?)?;
    let compile = |yaml: &str, actions: &_| playbook::compile(yaml, actions).map_err(|error| error.what);
    let runtime = runtime()?;
    let ended = runtime.block_on(Box::pin(mcp::serve(client, compile, allow_start)));
    // A read of standard input cannot be cancelled, so do not wait for it.
    runtime.shutdown_background();
    ended.map_err(|error| {
        CliError::new(exit_codes::FAILED, error.to_string())
            .with_hint("an MCP client starts this command: see docs/guides/access.md#ai-assistants")
    })?;
    Ok(exit_codes::OK)
}
