//! `scan.indicators`: compares files, processes, sockets, logs and the host's record with a set of indicators.
//!
//! A file is read once for all kinds of hash. A place is searched only if the set has a kind that can occur there.

mod files;
mod logs;
pub(super) mod processes;
mod profiles;
#[cfg(target_os = "linux")]
mod record;
mod results;
mod sockets;

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use catalogue::indicators::{Place, Scanned};
use host::ActionError;
use host::confined::Fence;
use host::layout;
use host::path::bytes_of;
use host::threads::blocking;
use indicators::{Indicator, Kind, SET_BYTES_MAX, Set};
use tokio_util::sync::CancellationToken;

use self::profiles::Profiles;
use self::results::Results;
use super::parameters::{self, FilePath};
use crate::context::Context;
use crate::guard::Secrets;

const MATCHES_MAX: usize = 10_000;

type Parameters = catalogue::indicators::Scan<FilePath>;

fn is_chosen(parameters: &Parameters, place: Place) -> bool {
    parameters.search.is_empty() || parameters.search.contains(&place)
}

fn can_hold(place: Place, kind: Kind) -> bool {
    match place {
        Place::Files => !kind.occurs_in_text(),
        Place::Processes => true,
        Place::Sockets => kind.is_address(),
        Place::Logs => kind.occurs_in_text(),
    }
}

/// The settings of one search.
struct Search {
    set: Set,
    /// The set's paths and names of files by their lower case, on a system that ignores case.
    folded_names: Option<HashMap<String, Vec<u8>>>,
    profiles: Profiles,
    fence: Fence,
    /// Text is never searched in these. Their names and hashes are compared.
    secrets: Secrets,
    record_folder: Option<PathBuf>,
    file_bytes_max: u64,
    cancel: CancellationToken,
}

/// Folders or files to search.
struct Roots {
    paths: Vec<PathBuf>,
    /// A host may lack a default root. A root that somebody named must exist.
    is_default: bool,
    /// The roots of the containers in which the same default paths are searched.
    containers: Vec<PathBuf>,
}

impl Roots {
    fn new(named: &[FilePath], default: Vec<PathBuf>, containers: &[PathBuf]) -> Roots {
        let is_default = named.is_empty();
        let mut paths = if is_default {
            default
        } else {
            named.iter().map(|path| path.0.components().collect()).collect()
        };
        paths.sort();
        paths.dedup();
        let containers = if is_default {
            containers.to_vec()
        } else {
            Vec::new()
        };
        Roots {
            paths,
            is_default,
            containers,
        }
    }

    /// These paths of the host, and the same ones in each container.
    fn everywhere(&self, paths: &[PathBuf]) -> Vec<PathBuf> {
        let inside = self.containers.iter().flat_map(|root| {
            paths
                .iter()
                .map(|path| root.components().chain(path.components().skip(1)).collect())
        });
        paths.iter().cloned().chain(inside).collect()
    }
}

/// Runs the action.
///
/// # Errors
/// `invalid_indicators`; `incomplete`, with the matches, if something was not searched.
pub async fn run(context: Context) -> Result<Scanned, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let missing = parameters.missing;
    let bytes = fetch_set(&context).await?;
    let (environment, cancel) = (context.environment.clone(), context.cancel.clone());
    let results = blocking(move || {
        let invalid =
            |error| ActionError::new("invalid_indicators", format!("cannot use the evidence: {error}"));
        let fence = Fence::new(&environment.roots);
        let set = Set::decode(bytes).map_err(invalid)?;
        let search = Search {
            folded_names: cfg!(windows).then(|| {
                set.filenames()
                    .chain(set.paths())
                    .map(|name| (fold(name), name.to_vec()))
                    .collect()
            }),
            profiles: Profiles::read(&set, &fence),
            set,
            secrets: Secrets::find(environment.secret_paths.as_deref(), &fence),
            fence,
            record_folder: environment.record_folder(),
            file_bytes_max: parameters.max_file_bytes.0,
            cancel,
        };
        search.run(&parameters, &environment.roots)
    });
    results.await?.finish(&context, missing).await
}

/// Fetches the set that a task names. It is not cached, because the cluster checks for each task who may use it.
///
/// # Errors
/// The cluster does not give the evidence.
pub(crate) async fn fetch_set(context: &Context) -> Result<Vec<u8>, ActionError> {
    let name = context.parameters["indicators"]
        .as_str()
        .and_then(|name| name.strip_prefix("sha256:"));
    let sha256 =
        name.ok_or_else(|| ActionError::new("invalid_parameters", "`indicators` must be `sha256:HEX`"))?;
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    context
        .environment
        .evidence
        .get(key, sha256.to_owned(), SET_BYTES_MAX as u64, cancel)
        .await
}

impl Search {
    fn run(&self, parameters: &Parameters, policy_roots: &[PathBuf]) -> Result<Results, ActionError> {
        let mut results = Results::new(parameters.max_matches, self.set.kinds().collect());
        let containers = self.enter_containers(parameters, &mut results);
        if [Place::Files, Place::Processes]
            .into_iter()
            .any(|place| self.searches(parameters, place))
        {
            results.skip_all(&self.profiles.gaps);
        }
        // The most volatile places come first.
        for place in [Place::Sockets, Place::Processes, Place::Files, Place::Logs] {
            if results.is_stopped || !self.searches(parameters, place) {
                continue;
            }
            let was_searched = match place {
                Place::Sockets => sockets::search(self, &mut results)?,
                Place::Processes => processes::search(self, &mut results)?,
                Place::Files => files::search(
                    self,
                    &Roots::new(&parameters.roots, default_roots(policy_roots), &containers),
                    &mut results,
                )?,
                Place::Logs => logs::search(self, &parameters.logs, &containers, &mut results)?,
            };
            self.check_cancelled()?;
            results
                .kinds_not_searched
                .retain(|kind| !(was_searched && can_hold(place, *kind)));
        }
        #[cfg(target_os = "linux")]
        if is_chosen(parameters, Place::Logs) && parameters.logs.is_empty() && !results.is_stopped {
            record::search(self, &mut results);
            self.check_cancelled()?;
        }
        for root in containers {
            results.roots.push(root.to_string_lossy().into_owned());
        }
        Ok(results)
    }

    /// Looks up the last name of a path, which in a command line of Windows has backslashes.
    fn find_filename(&self, path: &[u8]) -> Option<Indicator> {
        let name = path
            .rsplit(|byte| std::path::is_separator(char::from(*byte)))
            .next()?;
        self.find_name(Kind::Filename, name)
    }

    /// Looks up a path or the name of a file.
    fn find_name(&self, kind: Kind, name: &[u8]) -> Option<Indicator> {
        match &self.folded_names {
            Some(names) => {
                let name = fold(name);
                let listed = names.get(&name).or_else(|| {
                    self.profiles
                        .patterns_of(&name)
                        .find_map(|pattern| names.get(&pattern))
                });
                self.set.find(kind, listed?)
            }
            None => self.set.find(kind, name),
        }
    }

    fn searches(&self, parameters: &Parameters, place: Place) -> bool {
        is_chosen(parameters, place) && self.set.kinds().any(|kind| can_hold(place, kind))
    }

    /// The containers whose default folders are searched. One that cannot be entered is a gap.
    fn enter_containers(&self, parameters: &Parameters, results: &mut Results) -> Vec<PathBuf> {
        let has_defaults = |place, named: &[FilePath]| named.is_empty() && self.searches(parameters, place);
        if !has_defaults(Place::Files, &parameters.roots) && !has_defaults(Place::Logs, &parameters.logs) {
            return Vec::new();
        }
        let mut roots = self.fence.container_roots();
        roots.retain(|root| match self.fence.open_folder(root) {
            Ok(_) => true,
            // It has just stopped.
            Err("not_found") => false,
            Err(code) => {
                results.skip(&bytes_of(root), code);
                false
            }
        });
        roots
    }

    fn check_cancelled(&self) -> Result<(), ActionError> {
        match self.cancel.is_cancelled() {
            true => Err(ActionError::cancelled()),
            false => Ok(()),
        }
    }
}

fn default_roots(policy_roots: &[PathBuf]) -> Vec<PathBuf> {
    let usual = layout::hiding_places();
    let is_further =
        |root: &&PathBuf| *root != Path::new("/") && !usual.iter().any(|usual| root.starts_with(usual));
    usual
        .iter()
        .chain(policy_roots.iter().filter(is_further))
        .cloned()
        .collect()
}

fn fold(name: &[u8]) -> String {
    values::path::canonical(&String::from_utf8_lossy(name)).to_lowercase()
}
