//! Proves that each kind of event arrives. A kernel can accept a hook and never call it.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::DirBuilderExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use recording::{Action, ActionKind};

use crate::message::{Body, Message};
use crate::probes::{FUNCTIONS, Probes, SYSTEM_CALLS};
use crate::{Error, Settings, failed};

const FILE: &str = "self-test";
const NEW_FILE: &str = "new.self-test";
/// A firewall can drop packets on the loopback interface.
const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// Causes one event of each kind, with an empty file in the current folder and a connection to itself.
///
/// # Errors
/// An event could not be caused. The recorder then reports its kind as missing.
pub fn cause_test_events() -> io::Result<()> {
    let use_file = || {
        File::create(NEW_FILE)?;
        fs::rename(NEW_FILE, FILE)?;
        File::open(FILE)?;
        fs::remove_file(FILE)
    };
    let connect = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let _client = TcpStream::connect_timeout(&listener.local_addr()?, CONNECT_WITHIN)?;
        listener.accept().map(drop)
    };
    use_file().and(connect())
}

/// Loads the probes with the best hooks that work. Returns them with the kinds that did not arrive.
pub(crate) fn load_tested_probes(settings: &Settings) -> Result<(Probes, Vec<ActionKind>), Error> {
    let (mut probes, btf) = Probes::load(settings.agent_pid)?;
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&settings.folder)
        .map_err(failed("create the record's folder"))?;
    if probes.may_hook_functions()
        && probes.attach(FUNCTIONS, &btf).is_ok()
        && find_missing(&mut probes, settings)?.is_empty()
    {
        return Ok((probes, Vec::new()));
    }
    probes.detach_functions().map_err(failed("detach the probes"))?;
    // Executions alone are worth recording. If this hook is refused too, the test names the kinds that are missing.
    let _ = probes.attach(SYSTEM_CALLS, &btf);
    let missing = find_missing(&mut probes, settings)?;
    if missing.contains(&ActionKind::Execute) {
        return Err(Error::Refused(
            "the kernel accepts the probes, but reports no execution".to_owned(),
        ));
    }
    Ok((probes, missing))
}

fn find_missing(probes: &mut Probes, settings: &Settings) -> Result<Vec<ActionKind>, Error> {
    let mut child = Command::new("/proc/self/exe");
    child
        .args(&settings.self_test_arguments)
        .current_dir(&settings.folder);
    // What arrives counts, and not the exit code.
    child
        .stdin(Stdio::null())
        .output()
        .map_err(failed("start the self-test"))?;
    let (mut arrived, mut attempt) = (Vec::new(), None);
    while let Some(bytes) = probes.ring.next() {
        match Message::parse(&bytes).map(|message| message.body) {
            Some(Body::Executed(_)) => arrived.push(Action::Execute),
            Some(Body::Acted(actions)) => arrived.extend(actions.into_iter().flatten()),
            Some(Body::Attempted(action)) => attempt = Some(action),
            Some(Body::Concluded { is_success: true }) => arrived.extend(attempt.take()),
            _ => {}
        }
    }
    arrived.retain(|action| match action {
        Action::Execute => true,
        Action::Connect(connection) | Action::Accept(connection) => {
            connection.remote.ip() == Ipv4Addr::LOCALHOST
        }
        Action::Write { path, .. }
        | Action::Rename { to: path, .. }
        | Action::Delete { path }
        | Action::Read { path } => path.ends_with(FILE),
    });
    Ok(ActionKind::ALL
        .into_iter()
        .filter(|kind| arrived.iter().all(|action| action.kind() != *kind))
        .collect())
}
