//! The columns of `include: [code]`: what a file or a command does, and what it is a part of.
//!
//! | module | question |
//! |---|---|
//! | `applications` | Which folders and files do the host's units, jobs, servers and processes load? |
//! | `dependencies` | Is a file of pip, npm or Composer as it was installed? |
//! | `times` | Was a file given an older date? |
//! | `files` | What does a file do? |
//! | `commands` | What does a line of `startup`, a process or a sudo rule do? |
//! | `replaced` | Does the name of a packaged program lead elsewhere? |

mod applications;
mod commands;
mod dependencies;
mod files;
mod replaced;
mod times;

use std::collections::BTreeSet;

use behaviour::Behaviour;

use self::applications::Applications;
pub use self::commands::of_startup;
pub(super) use self::commands::{of_process, of_rule};
use self::dependencies::Dependencies;
pub(super) use self::files::describe;
pub use self::files::of_content;
pub(super) use self::replaced::{is_repointed, replaced_by};
use self::times::Times;

/// What is known about the code of one system.
#[derive(Default)]
pub struct Code {
    /// Found when the first file needs them.
    applications: Option<Applications>,
    dependencies: Dependencies,
    times: Times,
}

impl Code {
    /// What something loads, and no row of `files` has covered so far.
    pub fn not_watched(&self) -> BTreeSet<String> {
        (self.applications.as_ref()).map_or_else(BTreeSet::new, Applications::not_watched)
    }
}

/// The cell `behaviour`, with the gravest first.
pub fn cell(all: impl IntoIterator<Item = Behaviour>) -> Option<Vec<String>> {
    let sorted = BTreeSet::from_iter(all);
    Some(sorted.iter().map(|one| one.as_str().to_owned()).collect())
}
