//! The login to one mailbox.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use values::Redactor;

use super::Imap;
use super::wire::{Wire, quoted, refusal};
use crate::{CallError, codes};

impl Imap {
    pub(super) async fn log_in(&self, mailbox: &str) -> Result<Wire, CallError> {
        self.secret
            .log_in(|secret| self.log_in_with(mailbox, secret))
            .await
    }

    async fn log_in_with(&self, mailbox: &str, secret: String) -> Result<Wire, CallError> {
        let user = self.user.as_deref().unwrap_or(mailbox);
        let (command, response) = if self.secret.is_token() {
            // The token names the application. The server decides which mailboxes that may open.
            let response = format!("user={mailbox}\x01auth=Bearer {secret}\x01\x01");
            ("AUTHENTICATE XOAUTH2".to_owned(), Some(response))
        } else if mailbox.eq_ignore_ascii_case(user) && secret.bytes().all(|byte| matches!(byte, b' '..=b'~'))
        {
            (format!("LOGIN {} {}", quoted(user), quoted(&secret)), None)
        } else {
            // With PLAIN (RFC 4616), one user can act as another.
            let response = format!("{mailbox}\0{user}\0{secret}");
            ("AUTHENTICATE PLAIN".to_owned(), Some(response))
        };
        let response = response.map(|response| STANDARD.encode(response));
        let mut wire = Wire::connect(&self.server, self.tls.as_ref()).await?;
        let answer = wire.run(&command, response.as_deref(), &mut |_| {}).await?;
        if answer.is("OK") {
            return Ok(wire);
        }
        let message = match self.secret.is_token() {
            true => format!(
                "the OAuth token does not open the mailbox {mailbox}: check `scope`, the mailbox, and the application's right to it"
            ),
            false => format!(
                "{user} cannot open the mailbox {mailbox}: check the password, the mailbox, and the user's right to it"
            ),
        };
        // A server may quote what it did not understand.
        let mut redactor = Redactor::default();
        redactor.add_any_length(&secret);
        redactor.add(response.as_deref().unwrap_or_default());
        Err(refusal(
            codes::UNAUTHORIZED,
            format!("{message} ({})", redactor.hide(&answer.0)),
        ))
    }
}
