//! What the requests of one person share.

use std::{
    ops::{Deref, DerefMut},
    sync::Arc,
};

use adhoc::standing::checks::KeptChecks;
use client::Client;
use parking_lot::Mutex;

use crate::{
    fleet::survey::KeptSurvey,
    pages::LastAnswers,
    start::{Confirmed, Plans},
};

/// The state of every handler: `State(console): State<Console>`.
#[derive(Clone)]
pub struct Console {
    client: Arc<Mutex<Client>>,
    /// The session of the team's console. None: the console is the person's own.
    pub session_id: Option<u64>,
    pub plans: Arc<Mutex<Plans>>,
    pub confirmed: Arc<Mutex<Confirmed>>,
    pub last_answers: Arc<Mutex<Option<LastAnswers>>>,
    pub checks: Arc<KeptChecks>,
    pub survey: Arc<tokio::sync::Mutex<KeptSurvey>>,
}

impl Console {
    pub fn new(client: Client, session_id: Option<u64>) -> Console {
        Console {
            client: Arc::new(Mutex::new(client)),
            session_id,
            plans: Arc::default(),
            confirmed: Arc::default(),
            last_answers: Arc::default(),
            checks: Arc::default(),
            survey: Arc::default(),
        }
    }

    /// A client for one request. Requests share the connection, and none waits for another.
    pub fn client(&self) -> Lease {
        Lease {
            client: self.client.lock().clone(),
            home: self.client.clone(),
        }
    }
}

/// A [`Client`] that is handed back when it is dropped, so the next request starts at the coordinator that answered.
pub struct Lease {
    client: Client,
    home: Arc<Mutex<Client>>,
}

impl Deref for Lease {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.client
    }
}

impl DerefMut for Lease {
    fn deref_mut(&mut self) -> &mut Client {
        &mut self.client
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        std::mem::swap(&mut *self.home.lock(), &mut self.client);
    }
}
