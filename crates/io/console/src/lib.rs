//! The console: web pages over a person's [`client::Client`].
//!
//! | module | noun |
//! |---|---|
//! | `server`, `guard` | [`Server`]: one person's console on the loopback interface, and who may ask it |
//! | `team` | [`TeamServer`]: one console for all, with logins and pairing |
//! | `listener` | the connections of both |
//! | `site`, `state` | the pages of one person, and that person's connection to the cluster |
//! | `params` | the fields of a query or a form |
//! | `page`, `layout` | what a handler returns, and the document around it |
//! | `error` | a refusal as a page |
//! | `live` | pages that keep themselves up to date |
//! | `start` | shows a plan, then starts exactly that plan |
//! | `ui`, `link` | the parts of pages, and their addresses |
//! | `fleet` | the verdicts and the coverage of hosts, which several pages show |
//! | `pages` | one file for each page |
//!
//! # Invariants
//! - The console decides nothing about access. Each call carries the operator's certificate, and the cluster answers it.
//! - A `GET` changes nothing in the cluster, except that it ends a login. A `POST` must come from the console's own origin.
//! - Templates escape what they show. No page has an inline script or style: the content security policy refuses both.
//! - Addresses are relative to a prefix, which may be secret. So they have no leading `/`.
//! - A page shows a limited number of rows, whatever the size of the fleet.
//! - Green means that Cordon has looked and found nothing. A host that is only online, or not checked, is never green.
//! - Every page works without JavaScript.

mod error;
mod fleet;
mod guard;
mod layout;
mod link;
mod listener;
mod live;
mod page;
mod pages;
mod params;
mod server;
mod site;
mod start;
mod state;
mod team;
mod ui;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

pub use server::{Links, Server};
pub use team::TeamServer;
