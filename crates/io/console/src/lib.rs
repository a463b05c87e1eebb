//! The console: web pages on the loopback interface, over an operator's own [`client::Client`].
//!
//! | module | noun |
//! |---|---|
//! | `server` | [`Server`]: the listener, and the way of a request |
//! | `guard` | who may ask: hosts, the one-time token, the session, origins |
//! | `state` | what requests share, and the connection to the cluster |
//! | `params` | the fields of a query or a form |
//! | `page`, `layout` | what a handler returns, and the document around it |
//! | `error` | a refusal as a page |
//! | `live` | pages that keep themselves up to date |
//! | `start` | shows a plan, then starts exactly that plan |
//! | `ui`, `link` | the parts of pages, and their addresses |
//! | `pages` | one file for each page |
//!
//! # Invariants
//! - The console decides nothing about access. Each call carries the operator's certificate, and the cluster answers it.
//! - A `GET` changes nothing in the cluster. A `POST` must come from the console's own origin.
//! - Templates escape what they show. No page has an inline script or style: the content security policy refuses both.
//! - Addresses are relative to a secret prefix, so they have no leading `/`.
//! - A page shows a limited number of rows, whatever the size of the fleet.

mod error;
mod guard;
mod layout;
mod link;
mod live;
mod page;
mod pages;
mod params;
mod server;
mod start;
mod state;
mod ui;

pub use server::{Links, Server};
