//! The sizes that both ends of the operators' API know.

use tonic::{Code, Status};

/// One request.
pub const REQUEST_BYTES_MAX: usize = 2 << 20;
/// One answer, or one message of a stream.
pub const ANSWER_BYTES_MAX: usize = 16 << 20;
/// One submitted file.
pub const SUBMISSION_BYTES_MAX: u64 = 100 << 20;
/// One chunk of a submitted file.
pub const SUBMISSION_CHUNK_BYTES_MAX: usize = 256 << 10;
/// The submission of the installer's files. Enrolment listeners serve them to anybody, at `/install/SHA256`.
pub const INSTALLER_SUBMISSION: &str = "agent-installer";

/// The size of a message and its limit, if tonic refused to decode it. Tonic gives them only as text.
pub fn oversized(status: &Status) -> Option<(usize, usize)> {
    if status.code() != Code::OutOfRange {
        return None;
    }
    let (_, sizes) = status.message().split_once("message length too large")?;
    let mut numbers = sizes.split(' ').filter_map(|word| word.parse().ok());
    numbers.next().zip(numbers.next())
}

/// Lines in one batch of a log source.
pub const SOURCE_BATCH_LINES_MAX: usize = 500;
/// The bytes of those lines. A batch is small, because it shares a connection with the agent's reports.
pub const SOURCE_BATCH_BYTES_MAX: usize = 64 << 10;
/// A longer line is shortened. A line over [`SOURCE_BATCH_BYTES_MAX`] is a batch of its own.
pub const SOURCE_LINE_BYTES_MAX: usize = 192 << 10;

/// The pieces in one call of `ReportPieces`.
pub const PIECE_REPORTS_MAX: usize = 256;
