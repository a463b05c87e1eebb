//! The accounts that sign in as people, and the identities of programs.

use engine::access::Account;
use engine::command::{AccessCommand, CredentialCommand};
use proto::v1;

use super::Operators;
use super::users::name;
use crate::api::credentials::{issue, proven_key};
use crate::error::ApiError;

impl Operators {
    pub(super) async fn link_account(
        &self,
        operator: String,
        asked: v1::LinkAccountRequest,
    ) -> Result<v1::ChangeUserReply, ApiError> {
        let provider = self.actions.config.borrow().login.clone();
        let id = name(&asked.id);
        let account = Account {
            issuer: provider.ok_or(ApiError::NoProvider)?.issuer.clone(),
            subject: asked.account.trim().to_owned(),
        };
        let command = CredentialCommand::Link {
            operator: id.clone(),
            account,
            is_new: asked.new,
        };
        self.submit_access(operator, &asked.request_id, AccessCommand::Credential(command))
            .await?;
        self.changed_user(&id).await
    }

    pub(super) async fn unlink_account(
        &self,
        operator: String,
        asked: v1::UnlinkAccountRequest,
    ) -> Result<v1::ChangeUserReply, ApiError> {
        let id = name(&asked.id);
        let command = CredentialCommand::Unlink { operator: id.clone() };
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
