//! Turns on the privileges that actions need. Children inherit them. An error names the obstacle.

use os::token::Token;
pub use os::token::is_administrator;

/// `process.kill`.
pub fn can_kill() -> Result<(), String> {
    enable("SeDebugPrivilege")
}

/// `file.*`.
pub fn can_read_files() -> Result<(), String> {
    enable("SeBackupPrivilege")
}

/// `scan.yara`.
pub fn can_scan() -> Result<(), String> {
    can_read_files()
}

fn enable(name: &str) -> Result<(), String> {
    Token::own()
        .and_then(|token| token.enable(name))
        .map_err(|error| format!("the agent lacks {name} ({error}): run it as a service"))
}
