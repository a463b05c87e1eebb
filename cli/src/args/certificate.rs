//! The arguments of `init`, `operator` and `coordinator`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
pub struct Init {
    /// An empty or absent folder.
    pub dir: PathBuf,
    #[arg(long, default_value = certs::init::TRUST_DOMAIN_DEFAULT, value_name = "DOMAIN")]
    pub trust_domain: String,
    /// A coordinator: NAME=HOST, NAME=HOST:PORT or NAME=HOST,operator=PORT,agent=PORT,... [default: c1=127.0.0.1]
    #[arg(long = "member", value_name = "NAME=HOST")]
    pub members: Vec<String>,
    /// The first operator's id.
    #[arg(long, default_value = "admin", value_name = "NAME")]
    pub operator: String,
}

#[derive(Debug, Subcommand)]
pub enum Operator {
    /// Issue a certificate for 12 hours, with a new key.
    Issue {
        /// The folder of `cordon init`.
        dir: PathBuf,
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum Coordinator {
    /// Issue a member's certificate for 7 days, with a new key.
    Issue {
        /// The folder of `cordon init`.
        dir: PathBuf,
        /// A member of the cluster, to renew.
        #[arg(required_unless_present_any = ["add", "replace"])]
        name: Option<String>,
        /// Make the folder of another member instead, which joins with `cordon cluster add`.
        #[arg(long, value_name = "NAME=HOST", conflicts_with = "name")]
        add: Option<String>,
        /// Make the folder of a new member in the place of this one, which is lost: with its name and
        /// addresses, or with those of --add.
        #[arg(long, value_name = "NAME", conflicts_with = "name")]
        replace: Option<String>,
    },
}
