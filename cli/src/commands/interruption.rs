//! Lets a command clean up when it is told to stop.

use crate::{
    error::{CliError, Result},
    exit_codes,
};

/// Ends at Ctrl-C or SIGTERM, with an error that says that `what` was interrupted.
///
/// From this call on, neither signal ends the process by itself.
pub(super) fn listen(what: &str) -> Result<impl Future<Output = CliError> + use<>> {
    let request = program::daemon::stop_request()
        .map_err(|error| CliError::new(exit_codes::INTERNAL, format!("cannot listen to signals: {error}")))?;
    let error = CliError::new(exit_codes::FAILED, format!("{what} was interrupted"));
    Ok(async move {
        request.await;
        error
    })
}
