//! `account.disable` and `account.enable`, for accounts in `/etc/passwd`.
//!
//! A locked password does not stop logins with a key, so the account is also expired. `usermod` makes the change,
//! because it knows the host's locks, caches and SELinux labels. The earlier state is recorded first, without the hash.
//! An account without a shadow entry is left to [`passwd`].

mod password;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::account::{AccountPart, Disabled, Enabled};
use catalogue::measure::Kind;
use host::threads::URGENT;
use host::{ActionError, passwd, tool};
use program::now_ms;
use serde::{Deserialize, Serialize};

use super::parameters;
use crate::context::Context;
use crate::ledger::{Ledger, RUNS_SHOWN_MAX};
use crate::status::Measure;

const LEDGER: &str = "accounts";

/// The expiry date of a disabled account, in days since 1970. Some programs read 0 as "never" (shadow(5)).
const DISABLED_DAY: u64 = 1;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

type Parameters = catalogue::account::Account;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Account {
    uid: u32,
    password: Password,
    expires_day: Option<u64>,
    /// It does not use `/etc/shadow`. It counts as locked and expired while it has the prefixes of [`passwd`].
    #[serde(default)]
    is_unshadowed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Password {
    Empty,
    Set,
    Locked,
}

/// An account that Cordon has disabled.
#[derive(Serialize, Deserialize)]
struct Record {
    before: Account,
    runs: BTreeSet<String>,
}

pub(super) async fn disable(mut context: Context) -> Result<Disabled, ActionError> {
    let Parameters { user, only, .. } = parameters::parse(context.parameters.take())?;
    refuse_protected(&context, &user)?;
    if only == Some(AccountPart::Password) {
        return password::lock(&context, user).await;
    }
    if user == "root" {
        let message = "root is never disabled, because its cron jobs and the rescue login would stop too. \
                       Lock its password with `only: password`, end its sessions, or isolate the host";
        return Err(ActionError::new("protected", message));
    }
    let ledger = Ledger::open_for_task(&context.environment.state_dir, LEDGER, &context.cancel).await?;
    let account = Account::read(&user)?;
    let mut records = read_records(&ledger, &user, account)?;
    let record = records.entry(user.clone()).or_insert(Record {
        before: account,
        runs: BTreeSet::new(),
    });
    record.runs.insert(context.key.run_id.clone());
    ledger.write(&records)?;
    let disabled = Account {
        password: Password::Locked,
        expires_day: Some(DISABLED_DAY),
        ..account
    };
    change(&context, &user, account, disabled).await?;
    Ok(Disabled {
        user,
        user_id: Some(account.uid.to_string()),
        disabled: true,
        was_disabled: Some(account.is_expired()),
    })
}

pub(super) async fn enable(mut context: Context) -> Result<Enabled, ActionError> {
    let Parameters { user, only, .. } = parameters::parse(context.parameters.take())?;
    if only == Some(AccountPart::Password) {
        return password::unlock(&context, user).await;
    }
    let ledger = Ledger::open_for_task(&context.environment.state_dir, LEDGER, &context.cancel).await?;
    let account = Account::read(&user)?;
    let mut records = read_records(&ledger, &user, account)?;
    let (mut wanted, mut disabled_by) = (account, Vec::new());
    if account.is_expired() && !account.is_unshadowed && !records.contains_key(&user) {
        ledger.check_nothing_lost()?;
    }
    if let Some(record) = records.get_mut(&user) {
        record
            .runs
            .retain(|run| context.is_undo && *run != context.key.run_id);
        disabled_by.extend(record.runs.iter().take(RUNS_SHOWN_MAX).cloned());
        if disabled_by.is_empty() {
            wanted.expires_day = record.before.expires_day;
            // A password that was set meanwhile stays.
            if account.password == Password::Locked {
                wanted.password = record.before.password;
            }
            records.remove(&user);
        }
    } else if account.is_unshadowed {
        // Only Cordon writes the prefixes.
        wanted.expires_day = None;
    } else if account.is_expired() && !context.is_undo {
        let message = format!(
            "{user} was disabled on the host itself, not by Cordon: change its expiry there with `chage`"
        );
        return Err(ActionError::new("disabled_locally", message));
    }
    change(&context, &user, account, wanted).await?;
    ledger.write(&records).map_err(ActionError::uncertain)?;
    Ok(Enabled {
        user,
        user_id: Some(account.uid.to_string()),
        enabled: !wanted.is_expired(),
        was_disabled: Some(account.is_expired()),
        disabled_by: Some(disabled_by),
    })
}

/// The accounts that Cordon has disabled, and the passwords that it has locked. An account that was deleted since is left out.
pub(crate) fn observe(state_dir: &Path) -> Result<Vec<Measure>, ActionError> {
    let records: BTreeMap<String, Record> = Ledger::peek(state_dir, LEDGER)?;
    let measure = |(user, record): (String, Record)| {
        let is_in_force = match Account::read(&user) {
            Err(error) if error.code == "not_found" => return None,
            account => account.is_ok_and(Account::is_expired),
        };
        Some(Measure {
            kind: Kind::Account,
            inverse: serde_json::json!({"user": user}),
            subject: user,
            runs: record.runs,
            until: None,
            is_in_force,
        })
    };
    let accounts = records.into_iter().filter_map(measure);
    Ok(accounts.chain(password::observe(state_dir)?).collect())
}

pub(super) fn refuse_protected(context: &Context, user: &str) -> Result<(), ActionError> {
    if context
        .environment
        .protected_users
        .iter()
        .any(|name| name.eq_ignore_ascii_case(user))
    {
        let message = format!("this host's policy protects {user}: see `protected_users` in its agent.toml");
        return Err(ActionError::new("protected", message));
    }
    Ok(())
}

/// The records by user. This user's record is void if somebody has since enabled or replaced the account.
fn read_records(
    ledger: &Ledger,
    user: &str,
    account: Account,
) -> Result<BTreeMap<String, Record>, ActionError> {
    let mut records: BTreeMap<String, Record> = ledger.read_or_begin_anew()?;
    records.retain(|name, record| {
        name != user || (record.before.uid == account.uid && account.expires_day == Some(DISABLED_DAY))
    });
    Ok(records)
}

/// Changes the account and reads it back.
async fn change(context: &Context, user: &str, from: Account, to: Account) -> Result<(), ActionError> {
    if from.is_unshadowed {
        let user = user.to_owned();
        return URGENT
            .run(move || passwd::set_disabled(&user, to.is_expired()))
            .await?;
    }
    if from == to {
        return Ok(());
    }
    let password: &[&str] = match to.password {
        same if same == from.password => &[],
        Password::Locked => &["--lock"],
        Password::Set => &["--unlock"],
        // `--unlock` refuses to leave an empty password.
        Password::Empty if entry("/etc/shadow", user)?.is_some_and(|fields| fields[1] == "!") => {
            &["--password", ""]
        }
        Password::Empty => &["--unlock"],
    };
    let day = to.expires_day.map(|day| day.to_string()).unwrap_or_default();
    let usermod =
        tool::spawn(
            tool::command("usermod")
                .args(password)
                .args(["--expiredate", &day, "--", user]),
        )?;
    let exited = tool::wait(usermod, &context.cancel).await;
    let now = Account::read(user).map_err(ActionError::uncertain)?;
    if now.expires_day == to.expires_day
        && (now.password == Password::Locked) == (to.password == Password::Locked)
    {
        return Ok(());
    }
    let error = exited
        .and_then(|exited| exited.success("usermod"))
        .err()
        .unwrap_or_else(|| {
            ActionError::new(
                "not_applied",
                format!("usermod succeeded, but /etc/shadow does not show the change of {user}"),
            )
        });
    Err(if now == from { error } else { error.uncertain() })
}

impl Account {
    fn read(user: &str) -> Result<Account, ActionError> {
        let passwd = entry("/etc/passwd", user)?.ok_or_else(|| {
            let message = format!(
                "this host has no local account {user:?}. For a directory's account, use a `connection`"
            );
            ActionError::new("not_found", message)
        })?;
        let uid = passwd[2].parse().map_err(|_| {
            ActionError::new(
                "unsupported",
                format!("{user} has no valid uid: run `pwck` on the host"),
            )
        })?;
        // PAM ignores the shadow entry unless the password field points to it.
        let shadow = match passwd[1] == "x" && Path::new("/etc/shadow").exists() {
            true => entry("/etc/shadow", user)?,
            false => None,
        };
        let Some(shadow) = shadow else {
            let is_disabled = passwd::is_disabled(&passwd);
            return Ok(Account {
                uid,
                password: if is_disabled {
                    Password::Locked
                } else {
                    Password::Set
                },
                expires_day: is_disabled.then_some(DISABLED_DAY),
                is_unshadowed: true,
            });
        };
        Ok(Account {
            uid,
            is_unshadowed: false,
            password: match shadow[1].chars().next() {
                None => Password::Empty,
                Some('!') => Password::Locked,
                Some(_) => Password::Set,
            },
            expires_day: shadow.get(7).and_then(|day| day.parse().ok()),
        })
    }

    fn is_expired(self) -> bool {
        self.expires_day
            .is_some_and(|day| (DISABLED_DAY..=(now_ms() / DAY_MS).max(DISABLED_DAY)).contains(&day))
    }
}

/// The fields of a user's line: at least three.
fn entry(file: &str, user: &str) -> Result<Option<Vec<String>>, ActionError> {
    let bytes =
        host::files::read(file).map_err(|error| ActionError::io(&format!("reading {file}"), &error))?;
    let text = String::from_utf8_lossy(&bytes);
    let line = text
        .lines()
        .find(|line| line.trim_ascii_start().split(':').next() == Some(user));
    Ok(line
        .map(|line| line.split(':').map(str::to_owned).collect::<Vec<_>>())
        .filter(|fields| fields.len() >= 3))
}
