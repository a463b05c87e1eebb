//! The entry points of the crate `mail`, each in a confined child.

use ::mail::{Delivery, Examined, Headers, MailError};
use serde::{Deserialize, Serialize};

use super::{Files, Job, only, run};
use crate::{CallError, codes};

/// The code of a file that is not one valid mail.
const INVALID_MAIL: &str = "invalid_mail";

/// What a file that was handed in says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub struct Identified {
    /// The media type, if the content is a mail.
    pub media: Option<String>,
    /// The result of [`::mail::reporter`].
    pub reporter: Result<String, String>,
    /// The result of [`::mail::headers`].
    pub headers: Result<Headers, String>,
    /// The notes of the headers, which are no part of their JSON.
    notes: Vec<String>,
}

/// [`::mail::examine`].
///
/// # Errors
/// `invalid_mail`, or the child did not finish.
pub async fn examine(file: &[u8], is_report: bool) -> Result<Examined, CallError> {
    let (examined, contents) = run(&Examine { is_report }, &[file]).await?;
    let mut examined = examined.map_err(invalid)?;
    for (attachment, content) in examined.attachments.iter_mut().zip(contents) {
        attachment.content = content;
    }
    Ok(examined)
}

/// [`::mail::body_text`].
///
/// # Errors
/// `invalid_mail`, or the child did not finish.
pub async fn body_text(file: &[u8], is_report: bool) -> Result<String, CallError> {
    run(&ReadBody { is_report }, &[file]).await?.0.map_err(invalid)
}

/// [`::mail::delivery`].
///
/// # Errors
/// `invalid_mail`, or the child did not finish.
pub async fn delivery(file: &[u8], is_report: bool) -> Result<Delivery, CallError> {
    let (delivery, mut texts) = run(&Trace { is_report }, &[file]).await?;
    let mut delivery = delivery.map_err(invalid)?;
    delivery.signed_text = texts.pop();
    Ok(delivery)
}

/// Reads the headers of any file.
///
/// # Errors
/// The child did not finish.
pub async fn identify(file: &[u8]) -> Result<Identified, CallError> {
    let (mut identified, _) = run(&Identify, &[file]).await?;
    if let Ok(headers) = &mut identified.headers {
        headers.notes = std::mem::take(&mut identified.notes);
    }
    Ok(identified)
}

/// [`::mail::headers`] of each file, without notes; empty if it is no mail. A file that ends the child has that error,
/// and does not keep the others from being read.
pub(crate) async fn headers_of_each(files: &[&[u8]]) -> Vec<Result<Headers, CallError>> {
    let (mut all, mut batches) = (Vec::new(), vec![files]);
    while let Some(batch) = batches.pop().filter(|batch| !batch.is_empty()) {
        match run(&ReadHeaders, batch).await {
            Ok((read, _)) => {
                let missing = || Err(CallError::failed(codes::INTERNAL, "the parser's answer lacks it"));
                let read = read.into_iter().map(Ok).chain(std::iter::repeat_with(missing));
                all.extend(read.take(batch.len()));
            }
            Err(error) if batch.len() == 1 || error.code == codes::UNAVAILABLE => {
                all.extend(batch.iter().map(|_| Err(error.clone())));
            }
            Err(_) => {
                let (first, second) = batch.split_at(batch.len() / 2);
                batches.extend([second, first]);
            }
        }
    }
    all
}

fn invalid(why: String) -> CallError {
    CallError::failed(INVALID_MAIL, why)
}

fn in_words<T>(result: Result<T, MailError>) -> Result<T, String> {
    result.map_err(|error| error.to_string())
}

#[derive(Serialize, Deserialize)]
pub(super) struct Examine {
    is_report: bool,
}

impl Job for Examine {
    const NAME: &'static str = "mail";
    type Output = Result<Examined, String>;

    fn run(self, files: &[Vec<u8>], made: &mut Files) -> Self::Output {
        let mut examined = in_words(::mail::examine(only(files), self.is_report))?;
        let attachments = examined.attachments.iter_mut();
        made.extend(attachments.map(|attachment| std::mem::take(&mut attachment.content)));
        Ok(examined)
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct ReadBody {
    is_report: bool,
}

impl Job for ReadBody {
    const NAME: &'static str = "body of the mail";
    type Output = Result<String, String>;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Self::Output {
        in_words(::mail::body_text(only(files), self.is_report))
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Trace {
    is_report: bool,
}

impl Job for Trace {
    const NAME: &'static str = "delivery of the mail";
    type Output = Result<Delivery, String>;

    fn run(self, files: &[Vec<u8>], made: &mut Files) -> Self::Output {
        let mut delivery = in_words(::mail::delivery(only(files), self.is_report))?;
        made.extend(delivery.signed_text.take());
        Ok(delivery)
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Identify;

impl Job for Identify {
    const NAME: &'static str = "file";
    type Output = Identified;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Identified {
        let file = only(files);
        let headers = in_words(::mail::headers(file));
        Identified {
            media: ::mail::recognize(file).map(str::to_owned),
            reporter: ::mail::reporter(file).map_err(|why| why.to_string()),
            notes: headers.iter().flat_map(|headers| headers.notes.clone()).collect(),
            headers,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct ReadHeaders;

impl Job for ReadHeaders {
    const NAME: &'static str = "headers";
    type Output = Vec<Headers>;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Self::Output {
        files
            .iter()
            .map(|file| ::mail::headers(file).unwrap_or_default())
            .collect()
    }
}
