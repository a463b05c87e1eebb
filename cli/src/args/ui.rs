//! `ui`.

use clap::Args;

#[derive(Debug, Args)]
pub struct Ui {
    /// The port on 127.0.0.1. Without it, any free one.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub port: u16,
    /// Only print the link, and start no browser.
    #[arg(long)]
    pub no_open: bool,
    /// A further name by which your browser reaches this computer, as through a tunnel. May be repeated.
    #[arg(long, value_name = "NAME")]
    pub allow_host: Vec<String>,
}
