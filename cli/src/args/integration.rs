//! Arguments of `integration`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::example;

#[derive(Debug, Subcommand)]
pub enum Integration {
    /// List the published integrations and those of the library.
    ///
    /// See docs/reference/integrations.md and docs/reference/integration-library.md.
    #[command(after_help = example("cordon integration list --library"))]
    List {
        /// Only the integrations that come with Cordon. Works offline.
        #[arg(long)]
        library: bool,
    },
    /// Print an integration's file.
    #[command(after_help = example("cordon integration show library:okta"))]
    Show {
        /// The integration's name, or library:NAME (offline).
        name: String,
    },
    /// Write a small integration to start from, with examples that pass.
    #[command(after_help = example("cordon integration new tokens"))]
    New {
        /// The integration's name, or the path of its file.
        name: String,
    },
    /// Write an integration for chosen operations of an OpenAPI 2 or 3 description, offline.
    ///
    /// Without --operation or --tag, it lists the operations. The exit code is 10 if some could not be imported. See
    /// docs/reference/integrations.md#import-from-openapi.
    #[command(after_help = example("cordon integration import gitea swagger.json --operation userListKeys,adminEditUser"))]
    Import(ImportIntegration),
    /// Check integrations and run their example exchanges, offline.
    ///
    /// The exit code is 7 for an invalid file, and 1 for a failed example. See docs/reference/integrations.md#examples.
    #[command(after_help = example("cordon integration test library:okta"))]
    #[command(alias = "validate")]
    Test {
        /// Files, or library:NAME.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<String>,
    },
    /// Try a reading action of a file against a server, from this computer.
    ///
    /// It needs no cluster, and refuses actions that change something. See docs/reference/integrations.md#try-it-against-a-server.
    #[command(after_help = example("cordon integration try tokens.yaml tokens.list_tokens -- user=deploy"))]
    Try(TryIntegration),
    /// Print the JSON Schema of integrations, for editors.
    ///
    /// See docs/guides/playbooks.md#set-up-your-editor.
    #[command(after_help = example("cordon integration schema > integration.schema.json"))]
    Schema,
    /// Test an integration and publish it to the cluster.
    ///
    /// Runs keep the custom actions that they started with. All other calls use it at once.
    /// It replaces the library's integration of the same name. While roles are
    /// on, the policy's approvers must agree.
    #[command(after_help = example("cordon integration publish reputation.yaml"))]
    Publish {
        file: PathBuf,
        /// Let this custom action keep its declared impact, although its requests could do more. Approvers see its name.
        #[arg(long, value_name = "ACTION", value_delimiter = ',')]
        accept: Vec<String>,
    },
    /// Remove a published integration.
    ///
    /// Its connections fall back to the library's integration of that name, or fail.
    #[command(after_help = example("cordon integration remove reputation"))]
    #[command(alias = "delete")]
    Remove { name: String },
}

#[derive(Debug, Args)]
pub struct TryIntegration {
    /// A file, or library:NAME.
    pub file: String,
    /// An action, alerts/SOURCE or read_back/ACTION.
    #[arg(default_value = "preflight", value_name = "ACTION")]
    pub call: String,
    /// A key of the connection, as for `connection add`. A secret is given as a file; `-` is standard input.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The action's parameters. Lists and objects are JSON.
    #[arg(last = true, value_name = "KEY=VALUE")]
    pub parameters: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub struct ImportIntegration {
    /// The integration's name, or the path of its file.
    pub name: String,
    /// The description, in JSON or YAML.
    pub description: PathBuf,
    /// Import the operations with these ids.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    pub operation: Vec<String>,
    /// Import the operations that have this tag.
    #[arg(long)]
    pub tag: Vec<String>,
}
