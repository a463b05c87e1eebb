//! Makes the scheduled backups, one series for each connection of the kind `backup`.
//!
//! The files at the destination say when the next backup is due. So a new leader needs no memory, and a destination that
//! was emptied gets a backup at the next look.

mod file;
mod names;

use std::sync::Arc;
use std::time::Duration;

use backup::{Passphrase, Summary};
use connect::backup::{Destination, KIND, Place, upload};
use connect::{CallError, codes};
use engine::State;

use self::names::Names;
use crate::actions::contacts::{deliver, message_key};
use crate::actions::notify::Message;
use crate::actions::{Context, connection_tests, fleet};
use crate::config::Config;

/// The longest time between two looks at the destination.
const LOOK_EVERY: Duration = Duration::from_secs(3_600);
/// The pause after each of the first failures.
const RETRY_AFTER: Duration = Duration::from_secs(300);
/// A short outage of the destination disturbs nobody.
const FAILURES_BEFORE_MESSAGE: u32 = 3;

/// A destination with the passphrase that it had at one moment.
#[derive(Clone)]
struct Setting {
    destination: Arc<Destination>,
    passphrase_file: Vec<u8>,
}

impl Setting {
    fn find(config: &Config, name: &str) -> Result<Setting, CallError> {
        let destination = config.connections.module::<Destination>(name)?;
        Ok(Setting {
            passphrase_file: destination.passphrase_file()?,
            destination,
        })
    }

    fn is_same(&self, other: &Setting) -> bool {
        Arc::ptr_eq(&self.destination, &other.destination) && self.passphrase_file == other.passphrase_file
    }
}

/// Never returns.
pub(super) async fn keep_backing_up(context: &Context) {
    let inherited = context.merged_config.get();
    let series = |name: String| {
        let served = Setting::find(&inherited, &name).ok();
        async move { Box::pin(back_up_while_configured(context, &name, served)).await }
    };
    context
        .for_each_configured(|config| config.connections.of_kind(KIND), series)
        .await;
}

/// `served` is the setting that the files at the destination were made under. Any other one gets a backup at once,
/// because its passphrase may open none of those files.
async fn back_up_while_configured(context: &Context, name: &str, mut served: Option<Setting>) {
    let mut config = context.config.clone();
    let (mut failures, mut is_announced) = (0, false);
    loop {
        if config.borrow_and_update().connections.kind(name) != Some(KIND) {
            return;
        }
        let found = Setting::find(&context.merged_config.get(), name);
        let outcome = match &found {
            Ok(setting) => {
                let is_new = served.as_ref().is_none_or(|served| !served.is_same(setting));
                back_up_if_due(context, name, &setting.destination, is_new).await
            }
            Err(error) => Err(error.clone()),
        };
        let every = found
            .as_ref()
            .map_or(LOOK_EVERY, |setting| setting.destination.every);
        let pause = match outcome {
            Ok(until_due) => {
                (failures, is_announced, served) = (0, false, found.clone().ok());
                until_due
            }
            Err(error) => {
                tracing::warn!(connection = name, %error, "a scheduled backup has failed");
                connection_tests::note(context, name, Some(&error));
                failures += 1;
                if failures < FAILURES_BEFORE_MESSAGE {
                    every.min(RETRY_AFTER)
                } else {
                    let text = format!(
                        "Cordon's scheduled backup has failed {failures} times: {error}. Cordon keeps trying. `cordon connection test {name}` tests where the backups go."
                    );
                    is_announced = is_announced || announce(context, &format!("backup-{name}"), text).await;
                    every
                }
            }
        };
        let replacement = async {
            while config.changed().await.is_ok() {
                match (Setting::find(&context.merged_config.get(), name), &found) {
                    (Ok(now), Ok(before)) if now.is_same(before) => {}
                    _ => return true,
                }
            }
            false
        };
        tokio::select! {
            () = tokio::time::sleep(pause.min(LOOK_EVERY)) => {}
            true = replacement => {}
        }
    }
}

/// Returns the time until the next backup is due.
async fn back_up_if_due(
    context: &Context,
    name: &str,
    destination: &Destination,
    is_due_now: bool,
) -> Result<Duration, CallError> {
    if is_due_now {
        // Names count in seconds, and the last backup may have this one.
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let (place, now) = (&destination.place, context.control.raft().now());
    let names = Names::of(context.config.borrow().cluster);
    let files = place.names().await?;
    let earlier = names.backups(&files, now);
    let age = earlier
        .first()
        .map(|(time, _)| Duration::from_millis(now.0 - time.0));
    if let Some(age) = age.filter(|age| *age < destination.every && !is_due_now) {
        connection_tests::note(context, name, None);
        return Ok(destination.every - age);
    }
    let saved = save(context, destination, &names, &names.at(now)).await?;
    crate::actions::backup::record(context, saved.about.at).await;
    tracing::info!(
        connection = name,
        file = names.at(now),
        "a scheduled backup was made and verified"
    );

    // An earlier backup may have the last copy of what this one lacks, so twice as many stay.
    let gaps = saved.contents.gaps();
    let keep = if gaps.is_empty() {
        destination.keep
    } else {
        2 * destination.keep
    };
    let mut problem = None;
    for (_, old) in earlier.iter().skip(keep - 1) {
        if let Err(error) = place.remove(old).await {
            tracing::warn!(connection = name, file = old, %error, "an old backup stays");
            problem = Some(error);
        }
    }
    if !gaps.is_empty() {
        let gaps = gaps.join("; ");
        tracing::warn!(connection = name, gaps, "a scheduled backup is incomplete");
        problem = Some(CallError::failed("incomplete_backup", gaps));
    }
    connection_tests::note(context, name, problem.as_ref());
    Ok(destination.every)
}

async fn save(
    context: &Context,
    destination: &Destination,
    names: &Names,
    file_name: &str,
) -> Result<Summary, CallError> {
    let passphrase = Passphrase::from_first_line(&destination.passphrase_file()?).ok_or_else(|| {
        CallError::failed(
            codes::PARAMETERS,
            "the first line of passphrase_file is not a passphrase",
        )
    })?;
    match &destination.place {
        Place::Folder(folder) => {
            remove_files(&destination.place, |file| names.is_partial(file)).await?;
            file::write(context, &folder.join(file_name), passphrase).await
        }
        Place::Bucket(bucket) => {
            // Backups to other buckets wait, because each begins by clearing what a killed coordinator left in this folder.
            static STAGING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
            let _staging = STAGING.lock().await;
            let data = context.config.borrow().data.clone();
            let staging = Place::Folder(data.clone());
            remove_files(&staging, |file| names.is_own(file)).await?;
            let path = data.join(file_name);
            let saved = file::write(context, &path, passphrase).await?;
            let uploaded = upload(bucket, file_name, &path).await;
            staging.remove(file_name).await?;
            uploaded.map(|()| saved)
        }
    }
}

async fn remove_files(place: &Place, is_unwanted: impl Fn(&str) -> bool) -> Result<(), CallError> {
    for file in place.names().await? {
        if is_unwanted(&file) {
            place.remove(&file).await?;
        }
    }
    Ok(())
}

/// Returns whether somebody got the message. A later leader does not repeat it until a backup has succeeded.
async fn announce(context: &Context, subject: &str, text: String) -> bool {
    let last_success = context.control.local(State::backed_up_at).unwrap_or_default();
    for to in fleet::contacts_for_failures(context) {
        let message = Message {
            key: message_key(context, &format!("{subject}-{}", last_success.0), &to),
            to,
            severity: Some("medium".to_owned()),
            text: text.clone(),
            run: None,
            link: None,
            buttons: Vec::new(),
        };
        match deliver(context, message).await {
            Ok(()) => return true,
            Err(error) => tracing::warn!(%error, "a failed backup was not announced"),
        }
    }
    false
}
