//! The accounts that sign in or act as people, and the identities of programs.

use engine::access::{Account, LinkedAccount};
use engine::command::{AccessCommand, CredentialCommand};
use integration::mirrors::{CHANGES, CONNECT};
use proto::v1;

use super::Operators;
use super::users::name;
use crate::api::credentials::{issue, proven_key};
use crate::error::{ApiError, invalid};

impl Operators {
    pub(super) async fn link_account(
        &self,
        operator: String,
        asked: v1::LinkAccountRequest,
    ) -> Result<v1::ChangeUserReply, ApiError> {
        let (id, subject, is_new) = (name(&asked.id), asked.account.trim().to_owned(), asked.new);
        let command = if asked.connection.is_empty() {
            let provider = self.actions.config.borrow().login.clone();
            let issuer = provider.ok_or(ApiError::NoProvider)?.issuer.clone();
            CredentialCommand::Link {
                operator: id.clone(),
                account: Account { issuer, subject },
                is_new,
            }
        } else {
            self.check_reports_people(&asked.connection)?;
            let account = LinkedAccount {
                person: id.clone(),
                connection: asked.connection,
                user: subject,
            };
            CredentialCommand::LinkAccount { account, is_new }
        };
        self.submit_access(operator, &asked.request_id, AccessCommand::Credential(command))
            .await?;
        self.changed_user(&id).await
    }

    /// A link at any other connection would have no effect.
    fn check_reports_people(&self, connection: &str) -> Result<(), ApiError> {
        let connector = self.actions.connections().get(connection);
        let connector = connector.map_err(|error| invalid("connection", error.message))?;
        if connector.provides(CHANGES) || connector.provides(CONNECT) {
            return Ok(());
        }
        let why =
            format!("nothing comes back from {connection}: name a Slack app, a pager or a ticket system");
        Err(invalid("connection", why))
    }

    pub(super) async fn unlink_account(
        &self,
        operator: String,
        asked: v1::UnlinkAccountRequest,
    ) -> Result<v1::ChangeUserReply, ApiError> {
        let id = name(&asked.id);
        let command = if asked.connection.is_empty() {
            CredentialCommand::Unlink { operator: id.clone() }
        } else {
            CredentialCommand::UnlinkAccount {
                person: id.clone(),
                connection: asked.connection,
            }
        };
        self.submit_access(operator, &asked.request_id, AccessCommand::Credential(command))
            .await?;
        self.changed_user(&id).await
    }

    pub(super) async fn add_program(
        &self,
        operator: String,
        asked: v1::AddProgramRequest,
    ) -> Result<v1::IssuedCertificate, ApiError> {
        let id = name(&asked.id);
        let command = CredentialCommand::AddProgram {
            program: id.clone(),
            key: proven_key(&asked.csr_der)?,
            replaces: asked.replace,
        };
        self.submit_access(operator, &asked.request_id, AccessCommand::Credential(command))
            .await?;
        let authorities = self.about.authorities.get();
        issue(
            &self.control,
            &authorities,
            &authorities.program_issuer,
            &id,
            &asked.csr_der,
        )
    }
}
