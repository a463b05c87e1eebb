//! The arguments of `playbook` and `action`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::PlanArgs;

#[derive(Debug, Subcommand)]
pub enum Playbook {
    /// Check playbooks and show all problems at once.
    Validate {
        /// A file, or library:NAME.
        #[arg(required = true, value_name = "FILE|library:NAME")]
        playbooks: Vec<String>,
    },
    /// Run the test cases of playbooks in virtual time. The exit code is 1 unless all pass.
    Test(TestPlaybooks),
    /// Print the JSON Schema of the playbook language, for editors.
    Schema,
    /// Draw a playbook as a Mermaid flowchart, or as SVG.
    Graph {
        /// A file, library:NAME, published:NAME or published:NAME@VERSION.
        #[arg(value_name = "FILE|library:NAME|published:NAME")]
        playbook: String,
        /// The diagram format.
        #[arg(long, value_enum, default_value_t)]
        format: GraphFormat,
        /// Colour the steps by their results in this run.
        #[arg(long, value_name = "ID")]
        run: Option<String>,
    },
    /// Show what a run would do, where, who must agree and what can be undone. Nothing is started.
    Plan(PlanArgs),
    /// Publish a playbook to the cluster, under the name and version in its file.
    Publish {
        /// A file, or library:NAME.
        #[arg(value_name = "FILE|library:NAME")]
        playbook: String,
        /// A note that describes the change.
        #[arg(long, value_name = "TEXT", default_value = "")]
        note: String,
    },
    /// List the published playbooks, the newest version of each.
    List,
    /// List all versions of a published playbook.
    History {
        /// The playbook's name.
        name: String,
    },
    /// Show the text of a published playbook.
    Show {
        /// The playbook's name and version. The default is the newest version.
        #[arg(value_name = "NAME[@VERSION]")]
        name: String,
    },
    /// Show the differences between two playbooks.
    Diff {
        /// A file, library:NAME, published:NAME or published:NAME@VERSION.
        from: String,
        /// The playbook to compare with, in the same notation.
        to: String,
    },
    /// Convert a playbook from another format to Cordon's. Nothing is run.
    Import(Import),
    /// Write a playbook in another format.
    Export(Export),
}

#[derive(Debug, Args)]
pub struct TestPlaybooks {
    /// NAME.yaml, its test file NAME.test.yaml, or library:NAME.
    #[arg(required = true, value_name = "FILE|library:NAME")]
    pub files: Vec<String>,
    /// Run only the test case with this name.
    #[arg(long, value_name = "NAME")]
    pub case: Option<String>,
    /// Show how many cases took each branch. By default, only untested branches are shown.
    #[arg(long)]
    pub coverage: bool,
    /// Also fail if the cases cover less than this percentage of a playbook's branches.
    #[arg(long, value_name = "PERCENT", conflicts_with = "case", value_parser = clap::value_parser!(u8).range(0..=100))]
    pub min_coverage: Option<u8>,
}

/// How a playbook is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum GraphFormat {
    /// A flowchart for code hosts and wikis.
    #[default]
    Mermaid,
    /// A picture for browsers and reports.
    Svg,
}

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// The format: OASIS CACAO 2.0.
    #[arg(long, required = true)]
    pub cacao: bool,
    /// The document.
    pub file: PathBuf,
    /// The id of the STIX object to import, if the file is a bundle with several playbooks.
    #[arg(long, value_name = "ID")]
    pub object: Option<String>,
    /// Repair problems that need no guessing, and report each repair.
    #[arg(long)]
    pub lenient: bool,
    /// Require a signature by this key: a public key or a certificate, in PEM.
    #[arg(long, value_name = "FILE")]
    pub signer: Option<PathBuf>,
    /// A new file for the playbook; the document is kept beside it, byte for byte [default: standard output]
    #[arg(long, value_name = "FILE")]
    pub to: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct Export {
    /// The format: OASIS CACAO 2.0.
    #[arg(long, required = true)]
    pub cacao: bool,
    /// A file, or library:NAME.
    #[arg(value_name = "FILE|library:NAME")]
    pub playbook: String,
    /// The author: a STIX identity.
    #[arg(long, value_name = "identity--UUID")]
    pub created_by: Option<String>,
    /// When the playbook was first made [default: as --modified]
    #[arg(long, value_name = "MOMENT")]
    pub created: Option<String>,
    /// When this version was made [default: now]
    #[arg(long, value_name = "MOMENT")]
    pub modified: Option<String>,
    /// A new file [default: standard output]
    #[arg(long, value_name = "FILE")]
    pub to: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub enum Action {
    /// List the catalogue.
    List,
    /// Show an action's parameters, its output, and what success means.
    #[command(visible_alias = "show")]
    Describe { name: String },
}
