//! Whom the recorder sees, and what it may do.

use std::fs;

use recording::ActionKind;

use crate::host::{Host, OWN_PIDS, absolute, command, execution_of, shell, this_program, touch, write_of};
use crate::needs::Test;

pub const TESTS: &[Test] = isolated![
    only_the_own_pid_namespace_and_those_below_are_recorded,
    agent_is_left_out_by_identity_and_the_recorder_has_no_rights
];

fn only_the_own_pid_namespace_and_those_below_are_recorded(host: &Host) {
    let mut recorder = host.spawn(&OWN_PIDS, "none").started();
    assert_eq!(
        recorder.probes, 5,
        "hooks on functions can deadlock the end of a namespace"
    );
    let enter = format!("nsenter --pid=/proc/{}/ns/pid_for_children", recorder.child.id());
    shell(&format!(
        ": >above; unshare -pf /bin/sh -c ': >beside'; {enter} /bin/sh -c 'echo $$ >inside'; {enter} unshare -pf /bin/sh -c ': >below'"
    ));
    let events = recorder.events();
    assert_eq!(
        [write_of(&events, "above"), write_of(&events, "beside")],
        [None, None]
    );
    let [inside, below] = ["inside", "below"].map(|name| &write_of(&events, name).unwrap().process);
    assert_eq!(format!("{}\n", inside.pid), fs::read_to_string("inside").unwrap());
    assert_eq!(inside.parent, None);
    assert_eq!(below.pid, inside.pid + 2);
    assert!(
        events
            .iter()
            .all(|event| (inside.pid..=below.pid).contains(&event.process.pid))
    );
}

fn agent_is_left_out_by_identity_and_the_recorder_has_no_rights(host: &Host) {
    let copy = format!("copy/{}", this_program().file_name().unwrap().display());
    shell("mkdir copy; mount -t tmpfs copy copy");
    fs::copy(this_program(), &copy).unwrap();
    let mut recorder = host.spawn(&["env"], &std::process::id().to_string()).started();
    touch("by-agent");
    for program in [this_program().to_str().unwrap(), &copy] {
        assert!(command(&[program, "--cause-events"]).status().unwrap().success());
    }
    shell(": a tool");

    let events = recorder.events();
    assert!(
        events
            .iter()
            .all(|event| *event.process.program != *this_program().to_string_lossy())
    );
    for kind in ActionKind::ALL {
        assert!(
            events
                .iter()
                .any(|event| event.process.program == absolute(&copy) && event.action.kind() == kind),
            "{kind:?}"
        );
    }
    let tool = &execution_of(&events, "/bin/sh -ec : a tool").unwrap().process;
    assert_eq!(
        tool.parent.as_ref().unwrap().pid.unsigned_abs(),
        std::process::id()
    );
    assert!(
        fs::read_to_string("/proc/self/cgroup")
            .unwrap()
            .contains(&format!("0::{}\n", tool.cgroup))
    );
    let status = recorder.status();
    assert_eq!(
        (status.capprm, status.nonewprivs, status.seccomp),
        (0, Some(1), Some(2))
    );
}
