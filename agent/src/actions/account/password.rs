//! `account.disable` and `account.enable` with `only: password`. The account's keys and jobs go on working.
//!
//! The measure is about one password. Its owner can set a new one at any time, and an undo then leaves that one alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::account::{AccountPart, Disabled, Enabled};
use catalogue::measure::Kind;
use host::ActionError;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{Account, Password, change, entry};
use crate::context::Context;
use crate::ledger::{Ledger, RUNS_SHOWN_MAX};
use crate::status::Measure;

const LEDGER: &str = "passwords";

/// A password that Cordon has locked.
#[derive(Serialize, Deserialize)]
struct Record {
    before: Password,
    /// See [`identify`].
    identity: String,
    runs: BTreeSet<String>,
}

pub(super) async fn lock(context: &Context, user: String) -> Result<Disabled, ActionError> {
    let ledger = Ledger::open_for_task(&context.environment.state_dir, LEDGER, &context.cancel).await?;
    let account = Account::read(&user)?;
    if account.is_unshadowed {
        let message = format!(
            "{user} has no entry in /etc/shadow: run `pwconv` on the host, or disable the whole account"
        );
        return Err(ActionError::new("unsupported", message));
    }
    let mut records = read_records(&ledger, &user)?;
    let record = records.entry(user.clone()).or_insert(Record {
        before: account.password,
        identity: identify(&user)?,
        runs: BTreeSet::new(),
    });
    record.runs.insert(context.key.run_id.clone());
    ledger.write(&records)?;
    let locked = Account {
        password: Password::Locked,
        ..account
    };
    change(context, &user, account, locked).await?;
    Ok(Disabled {
        user,
        user_id: Some(account.uid.to_string()),
        disabled: true,
        was_disabled: Some(account.password == Password::Locked),
    })
}

pub(super) async fn unlock(context: &Context, user: String) -> Result<Enabled, ActionError> {
    let ledger = Ledger::open_for_task(&context.environment.state_dir, LEDGER, &context.cancel).await?;
    let account = Account::read(&user)?;
    let is_locked = account.password == Password::Locked;
    let mut records = read_records(&ledger, &user)?;
    let (mut wanted, mut disabled_by) = (account, Vec::new());
    if let Some(record) = records.get_mut(&user) {
        record
            .runs
            .retain(|run| context.is_undo && *run != context.key.run_id);
        disabled_by.extend(record.runs.iter().take(RUNS_SHOWN_MAX).cloned());
        if disabled_by.is_empty() {
            wanted.password = record.before;
            records.remove(&user);
        }
    } else if is_locked {
        ledger.check_nothing_lost()?;
        if !context.is_undo {
            let message = format!(
                "Cordon has not locked the password of {user}: set a new one on the host with `passwd`"
            );
            return Err(ActionError::new("disabled_locally", message));
        }
    }
    change(context, &user, account, wanted).await?;
    ledger.write(&records).map_err(ActionError::uncertain)?;
    Ok(Enabled {
        user,
        user_id: Some(account.uid.to_string()),
        enabled: wanted.password != Password::Locked,
        was_disabled: Some(is_locked),
        disabled_by: Some(disabled_by),
    })
}

/// A password that was replaced stays out of use, so its measure holds. Only unlocking the same password undoes it.
pub(super) fn observe(state_dir: &Path) -> Result<Vec<Measure>, ActionError> {
    let records: BTreeMap<String, Record> = Ledger::peek(state_dir, LEDGER)?;
    let measure = |(user, record): (String, Record)| {
        let is_in_force = match Account::read(&user) {
            Err(error) if error.code == "not_found" => return None,
            Err(_) => false,
            Ok(account) => {
                account.password == Password::Locked
                    || identify(&user).is_ok_and(|now| now != record.identity)
            }
        };
        let inverse = json!({"user": user, "only": AccountPart::Password});
        Some(Measure {
            kind: Kind::Account,
            subject: Kind::Account.subjects(&inverse).concat(),
            inverse,
            runs: record.runs,
            until: None,
            is_in_force,
        })
    };
    Ok(records.into_iter().filter_map(measure).collect())
}

/// The records by user. This user's record is void if somebody has since set another password.
fn read_records(ledger: &Ledger, user: &str) -> Result<BTreeMap<String, Record>, ActionError> {
    let mut records: BTreeMap<String, Record> = ledger.read_or_begin_anew()?;
    let identity = identify(user)?;
    records.retain(|name, record| name != user || record.identity == identity);
    Ok(records)
}

/// A digest of the stored hash, whether or not it is locked. The salt cannot be read from it, so nobody can test a guess.
fn identify(user: &str) -> Result<String, ActionError> {
    let fields = entry("/etc/shadow", user)?.unwrap_or_default();
    let hash = fields.get(1).map_or("", |hash| hash.trim_start_matches('!'));
    Ok(hex::encode(Sha256::digest(hash)))
}
