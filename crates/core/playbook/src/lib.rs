//! The playbook language, pure: YAML text to a [`manifest::Manifest`]. [`expr`] reads the YAML and evaluates expressions.
//!
//! - [`compile()`]: text to manifest; every problem at once, each with its place, a reason and a fix.
//! - [`compile_standalone`]: one more expression for a compiled playbook, with the same checks.
//! - [`bind_inputs`], [`resolve_targets`]: a manifest becomes a plan.
//! - [`explain`]: what the code of a problem means.
//! - [`schema()`]: the language as JSON Schema, for editors.
//! - [`graph`]: a picture of it.
//! - [`schedule`]: when a trigger by the clock is due.
//! - [`settings`]: what `cordon playbook arm` asks for.
//! - [`library`]: playbooks that come with Cordon.
//! - [`YaraRules`]: the rules that a playbook scans with, for whoever compiles them.
//! - `compat`: the older formats of manifests.
//!
//! By design there are no clocks, files, randomness, or text templates over results. A host's output is a value, and is
//! never parsed here.

mod bind;
mod compat;
mod compile;
mod constants;
pub mod explain;
pub mod graph;
pub mod library;
mod loops;
pub mod manifest;
pub mod schedule;
pub mod settings;
mod yara;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

pub use bind::{
    Candidate, Candidates, FindHost, Resolved, UnevaluatedHosts, bind_form, bind_inputs, by_id,
    canonical_value, check as check_value, check_field, disruptive_step, hosts_in, inputs_of_event,
    name_hosts, named_hosts, parse_type, reads_facts, reads_ids, refanged_inputs, resolve_targets, type_name,
};
pub use compile::{
    Compiled, NO_UNDO, Standalone, compile, compile_standalone, compile_with, names_custom_actions, schema,
    steps_of,
};
pub use constants::{missing_constants, missing_constants_at_start};
pub use expr::document::TEXT_BYTES_MAX;
pub use expr::{Place, Problem, Problems};
pub use integration::CustomActions;
pub use loops::{Loop, Loops, Unrolled};
pub use yara::YaraRules;
