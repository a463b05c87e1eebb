//! The pages. Each file has a function `routes`, and handlers that return a [`Page`](crate::page::Page).

use axum::Router;

use crate::state::Console;

pub fn routes() -> Router<Console> {
    Router::new()
}
