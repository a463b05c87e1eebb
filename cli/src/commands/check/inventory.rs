//! `check --inventory`: every item of the hosts' own software and settings.

use checks::Inventory;
use client::words::named;
use serde::Serialize;

use crate::{
    error::Result,
    exit_codes,
    output::{Output, clean, print_stderr},
};

#[derive(Serialize)]
struct Item<'a> {
    host: &'a str,
    application: String,
    check: &'a str,
    place: &'a str,
    detail: &'a str,
}

/// `left_out` are the hosts that have sent no inventory.
pub(super) fn show(out: Output, hosts: &[(String, Inventory)], left_out: &[String]) -> Result<u8> {
    let mut items = Vec::new();
    for (host, inventory) in hosts {
        for (application, matches) in inventory.by_application() {
            items.extend(matches.into_iter().map(|found| Item {
                host,
                application: application.clone(),
                check: &found.check,
                place: &found.place,
                detail: &found.detail,
            }));
        }
    }
    out.list(
        &items,
        ["HOST", "APPLICATION", "CHECK", "PLACE", "DETAIL"],
        |item| [item.host, &item.application, item.check, item.place, item.detail].map(str::to_owned),
    )?;
    if left_out.is_empty() {
        return Ok(exit_codes::OK);
    }
    print_stderr(clean(&format!(
        "Left out, because the run has no answer: {}.",
        named(left_out)
    )));
    Ok(exit_codes::INCOMPLETE)
}
