//! Chooses among the connections to the accounts and regions of a cloud.

use futures::future::join_all;

use crate::{CallError, Connections, codes};

/// Where a connection acts, or where a finding is from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CloudScope {
    /// OCSF's `cloud.account.uid`.
    pub account: String,
    /// OCSF's `cloud.region`.
    pub region: String,
}

impl Connections {
    /// The first of these connections to an account and region. Keys and roles belong to the whole account, so one to
    /// another region is the second choice.
    ///
    /// # Errors
    /// None is known to lead to the account. If one could not be asked, the error has the code of that failure.
    pub async fn choose_in_cloud(
        &self,
        names: Vec<String>,
        wanted: &CloudScope,
    ) -> Result<(String, CloudScope), CallError> {
        let scopes = join_all(names.iter().map(|name| self.cloud_scope(name))).await;
        let (mut in_account, mut failure) = (Vec::new(), None);
        for (name, scope) in names.into_iter().zip(scopes) {
            match scope {
                Ok(Some(scope)) if scope.account == wanted.account => in_account.push((name, scope)),
                Ok(_) => {}
                Err(error) => failure = failure.or(Some((name, error))),
            }
        }
        let best = in_account
            .into_iter()
            .min_by_key(|(_, scope)| scope.region != wanted.region);
        let account = &wanted.account;
        best.ok_or_else(|| match failure {
            Some((name, error)) => CallError {
                message: format!("no connection is known to lead to the account {account:?}, and {name} could not be asked: {error}"),
                ..error
            },
            None => CallError::failed(
                codes::NO_CONNECTION,
                format!("no connection leads to the account {account:?}; `cordon connection add` adds one"),
            ),
        })
    }
}
