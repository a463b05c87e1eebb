//! Keeps what is deleted with a container as evidence.
//!
//! A [`Keeper`] uploads before the measure. But an intruder must not be able to delay containment by filling a container,
//! so after a head start the measure is taken, and the uploads go on beside it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use catalogue::Gap;
use catalogue::container::{KEPT_BYTES_DEFAULT, Kept};
use catalogue::file::CollectedFile;
use host::confined::{Fence, RegularFile};
use host::containers::{self, Known};
use host::path::{bytes_of, path_of};
use host::table::Gaps;
use host::threads::blocking;
use host::{ActionError, CONTAINERS, Refusal, process};
use tokio::time::{Instant, timeout};

use super::archive;
use crate::actions::file_collect::collect;
use crate::actions::output::Listing;
use crate::containers::{not_listed, survey};
use crate::context::Context;
use crate::guard::Secrets;

/// The longest that a measure waits for the containers to be opened.
const OPEN_WITHIN: Duration = Duration::from_secs(5);
/// The longest that a measure waits for uploads.
const HEAD_START: Duration = Duration::from_secs(5);
/// The most programs that are held open. The agent has few descriptors.
const PROGRAMS_MAX: usize = 200;
/// The part of an answer for the list of evidence, and for the list of gaps.
const LIST_BYTES_MAX: usize = 3 << 10;

/// Evidence that is about to be kept.
pub(in crate::actions) struct Keeper {
    context: Context,
    /// Before the end of the task's time, so that the task still reports its measure.
    deadline: Instant,
    /// How much more may be uploaded.
    pub left_bytes: u64,
    opened: Opened,
    files: Listing<CollectedFile>,
    pieces: u64,
}

#[derive(Default)]
struct Opened {
    containers: Vec<(Known, Fence)>,
    /// The running programs that no image has, and the others.
    new_programs: Vec<(PathBuf, RegularFile)>,
    image_programs: Vec<(PathBuf, RegularFile)>,
    gaps: Gaps,
}

impl Keeper {
    /// For these containers.
    pub async fn of(context: &Context, chosen: Vec<Known>) -> Keeper {
        Keeper::open(context, async { Ok(chosen) }, true).await
    }

    /// For all pods of this host, if that `is_due`. Their images' programs are left out, because they are many and large.
    pub async fn of_node(context: &Context, is_due: bool) -> Keeper {
        let pods = async {
            let mut all = if is_due && containers::has_runtime() {
                survey().await?
            } else {
                Vec::new()
            };
            all.retain(|known| !known.summary.pod.is_empty() && !known.about.is_sandbox() && !known.is_own);
            Ok(all)
        };
        Keeper::open(context, pods, false).await
    }

    async fn open(
        context: &Context,
        chosen: impl Future<Output = Result<Vec<Known>, ActionError>>,
        with_images: bool,
    ) -> Keeper {
        let (roots, deadline) = (
            context.environment.roots.clone(),
            Instant::now() + context.timeout * 3 / 4,
        );
        let open = async {
            match chosen.await? {
                chosen if chosen.is_empty() => Ok(Opened::default()),
                chosen => blocking(move || Ok(Opened::of(&Fence::new(&roots), chosen, with_images))).await,
            }
        };
        let opened = timeout(OPEN_WITHIN, open)
            .await
            .unwrap_or_else(|_| Err(not_listed("not_responding")));
        let opened = opened.unwrap_or_else(|error| {
            let mut none = Opened::default();
            none.gaps.add(CONTAINERS, error.code);
            none
        });
        Keeper {
            context: context.clone(),
            deadline,
            left_bytes: KEPT_BYTES_DEFAULT,
            opened,
            files: Listing::new(100, LIST_BYTES_MAX),
            pieces: 0,
        }
    }

    /// Keeps the evidence, and then takes a measure that may lead to its deletion.
    pub async fn before<T>(
        self,
        measure: impl Future<Output = Result<T, ActionError>>,
    ) -> Result<(Option<Kept>, T), ActionError> {
        with_head_start(Box::pin(self.finish()), Box::pin(measure)).await
    }

    /// Uploads the evidence, and names what is missing. None: there was no container.
    pub async fn finish(mut self) -> Option<Kept> {
        let mut left = std::mem::take(&mut self.opened.containers);
        if !left.is_empty() {
            self.context.cancel = self.context.cancel.child_token();
            let _abandon = self.context.cancel.clone().drop_guard();
            let ended = tokio::time::timeout_at(self.deadline, Box::pin(self.upload(&mut left))).await;
            if let Err(code) = ended.map_or(Err("timeout"), |ended| ended.map_err(|error| error.code)) {
                self.opened.gaps.add(CONTAINERS, code);
                left.iter()
                    .for_each(|(known, _)| self.opened.gaps.add(known.path_of(Path::new("/")), code));
            }
        }
        let mut skipped = Listing::new(100, LIST_BYTES_MAX);
        for gap in &self.opened.gaps.all {
            skipped.push(Gap::new(&bytes_of(&gap.path), gap.code));
        }
        (self.pieces > 0 || !self.opened.gaps.all.is_empty()).then(|| Kept {
            files: self.files.into_items(),
            pieces: self.pieces,
            truncated: skipped.truncated(),
            skipped: skipped.into_items(),
        })
    }

    /// What is lost soonest goes first. Each container that is done leaves `left`.
    async fn upload(&mut self, left: &mut Vec<(Known, Fence)>) -> Result<(), ActionError> {
        let environment = self.context.environment.clone();
        let (host, secrets) = blocking(move || {
            let host = Fence::new(&environment.roots);
            let secrets = Secrets::find(environment.secret_paths.as_deref(), &host);
            Ok((host, Arc::new(secrets)))
        })
        .await?;
        let programs = std::mem::take(&mut self.opened.new_programs);
        self.upload_files(programs, &secrets).await?;
        while let Some((known, fence)) = left.last().cloned() {
            let (host, own_secrets, left_bytes) = (host.clone(), secrets.clone(), self.left_bytes);
            let (files, mut gaps) = blocking(move || {
                let mut gaps = Gaps::default();
                let mut files = vec![archive::pack(
                    &known,
                    &fence,
                    &own_secrets,
                    left_bytes,
                    &mut gaps,
                )?];
                files.extend(logs(&known, &host, &mut gaps));
                Ok((files, gaps))
            })
            .await?;
            self.opened.gaps.all.append(&mut gaps.all);
            self.upload_files(files, &secrets).await?;
            left.pop();
        }
        let programs = std::mem::take(&mut self.opened.image_programs);
        self.upload_files(programs, &secrets).await
    }

    async fn upload_files(
        &mut self,
        files: Vec<(PathBuf, RegularFile)>,
        secrets: &Secrets,
    ) -> Result<(), ActionError> {
        for (path, file) in files {
            let kept = match secrets.check(&bytes_of(&path), file) {
                Ok(file) => collect(&self.context, file, &bytes_of(&path), self.left_bytes).await?,
                Err(code) => Err(code),
            };
            match kept {
                Ok(kept) => {
                    self.left_bytes = self.left_bytes.saturating_sub(kept.size_bytes);
                    self.pieces += 1;
                    self.files.push(kept);
                }
                Err(code) => self.opened.gaps.add(path, code),
            }
        }
        Ok(())
    }
}

impl Opened {
    fn of(host: &Fence, chosen: Vec<Known>, with_images: bool) -> Opened {
        let mut opened = Opened::default();
        for known in chosen {
            // The root of a container that has left for its host is the host's.
            match host.examine(&known).and_then(|fence| {
                known
                    .access
                    .has_own_files
                    .then_some(fence)
                    .ok_or("no_writable_layer")
            }) {
                Ok(fence) => {
                    opened.add_programs(&known, &fence, with_images);
                    opened.containers.push((known, fence));
                }
                Err(code) => opened.gaps.add(known.path_of(Path::new("/")), code),
            }
        }
        opened
    }

    fn add_programs(&mut self, known: &Known, fence: &Fence, with_images: bool) {
        let mut seen = BTreeSet::new();
        for (pid, program) in known
            .container
            .pids
            .iter()
            .filter_map(|pid| Some((*pid, process::executable(*pid)?)))
        {
            let path = path_of(&program.path);
            let is_of_image = !program.deleted
                && fence
                    .layers()
                    .is_some_and(|layers| layers.provenance(&path) == "packaged");
            if is_of_image && !with_images {
                continue;
            }
            let list = if is_of_image {
                &mut self.image_programs
            } else {
                &mut self.new_programs
            };
            match process::open_executable(pid) {
                Ok(file) if !seen.insert((file.stat.st_dev, file.stat.st_ino)) => {}
                Ok(file) if list.len() < PROGRAMS_MAX => list.push((known.path_of(&path), file)),
                // It has ended meanwhile.
                Err("not_found") => {}
                other => self
                    .gaps
                    .add(known.path_of(&path), other.err().unwrap_or("too_many")),
            }
        }
    }
}

/// Begins `second` when `first` has ended, or has had its [`HEAD_START`].
async fn with_head_start<A, B, E>(
    mut first: impl Future<Output = A> + Unpin,
    second: impl Future<Output = Result<B, E>>,
) -> Result<(A, B), E> {
    match timeout(HEAD_START, &mut first).await {
        Ok(done) => Ok((done, second.await?)),
        Err(_) => tokio::try_join!(async { Ok(first.await) }, second),
    }
}

/// The files in which the runtime keeps the container's output.
fn logs(known: &Known, host: &Fence, gaps: &mut Gaps) -> Vec<(PathBuf, RegularFile)> {
    let list = |folder: &PathBuf| {
        let real = host.resolve(folder)?;
        host.list(&real)?
            .map(|name| Ok(real.join(name?)))
            .collect::<Result<Vec<_>, Refusal>>()
    };
    let mut paths = Vec::new();
    if let Some(folder) = &known.about.logs {
        paths = list(folder)
            .map_err(|code| gaps.add(folder, code))
            .unwrap_or_default();
        // Only Docker's driver `local` makes this folder.
        paths.extend(list(&folder.join("local-logs")).unwrap_or_default());
    }
    paths.retain(|path| {
        path.file_name()
            .is_some_and(|name| name.to_string_lossy().contains(".log"))
    });
    let open = |path: PathBuf| {
        Some((
            path.clone(),
            host.open_file(&path).map_err(|code| gaps.add(&path, code)).ok()?,
        ))
    };
    paths.into_iter().filter_map(open).collect()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn measure_waits_for_uploads_unless_they_outlast_their_head_start() {
        let is_kept = Cell::new(false);
        let quick = Box::pin(async {
            tokio::task::yield_now().await;
            is_kept.set(true);
        });
        let measure = async { Ok::<_, ()>(is_kept.get()) };
        assert_eq!(with_head_start(quick, measure).await, Ok(((), true)));

        let (taken, slow) = tokio::sync::oneshot::channel();
        assert_eq!(
            with_head_start(slow, async { taken.send(7) }).await,
            Ok((Ok(7), ()))
        );
    }
}
