//! `role grant|revoke|list`.

use client::{Api, Client, request_id, view};
use proto::v1::{GrantRoleRequest, ListRolesRequest, RevokeRoleRequest};

use crate::{
    args::Role,
    error::Result,
    exit_codes,
    output::{Output, clean, column},
};

client::view! {
    struct Held(operator: String, role: String, held: bool) {
        operator_id: String = operator, role: String = role, held: bool = held,
    }
}

pub async fn run(out: Output, client: &mut Client, command: Role) -> Result<u8> {
    match command {
        Role::List => list(out, client).await?,
        Role::Grant { operator, role } => {
            let request = GrantRoleRequest {
                operator_id: operator.clone(),
                role: role.clone(),
                request_id: request_id(),
            };
            let reply = client.call(Api::grant_role, &request).await?;
            super::warn(&reply.warnings);
            let text = format!("{} holds {} now.\n", clean(&operator), clean(&role));
            out.one(&text, &Held::new(operator, role, true))?;
        }
        Role::Revoke { operator, role } => {
            let request = RevokeRoleRequest {
                operator_id: operator.clone(),
                role: role.clone(),
                request_id: request_id(),
            };
            client.call(Api::revoke_role, &request).await?;
            let text = format!("{} no longer holds {}.\n", clean(&operator), clean(&role));
            out.one(&text, &Held::new(operator, role, false))?;
        }
    }
    Ok(exit_codes::OK)
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_roles, &ListRolesRequest {}).await?;
    let bindings: Vec<view::RoleBinding> = view::list(&reply.bindings);
    let columns = [column::name("operator"), column::name("role")];
    out.list(&bindings, columns, |binding| {
        [binding.operator_id.clone(), binding.role.clone()]
    })
}
