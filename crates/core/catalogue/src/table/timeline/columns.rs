//! The flat form of a row, which programs and playbooks see. Readers build a [`Record`](super::Record) instead.

use super::EventKind;

crate::table::table! {
    /// What happened on the host, from its record, its logs, shell histories and the times of its files. The oldest row is first.
    pub struct Columns in "timeline" takes ["changed_since", "changed_before", "repeats_max", "container"] {
        /// When it happened, by the host's clock. For a `source`, how far back that log reaches.
        time_ms: i64 = shown,
        /// What happened, such as `login`, `sudo`, `request` or `file_created`.
        kind: EventKind = shown => *EventKind::NAMES,
        /// The account that logged in or acted. Of a file that the recorder did not see, its owner.
        user: Option<String> = shown,
        /// The number of the login session, as logind and auditd know it.
        session: Option<String> = shown,
        /// The address that a login or a request came from, or that a connection went to.
        remote_address: Option<String> = shown,
        /// The command, the request or the message, without the passwords that can be recognised.
        text: String = shown,
        /// The port of `remote_address`.
        remote_port: Option<u16>,
        /// Of an SSH key, as `ssh-keygen -l` prints it. Of a `piece` of the record, its SHA-256.
        fingerprint: Option<String>,
        /// The file that the row is about. Of a process, its program.
        path: Option<String>,
        /// The account that `sudo` or `su` switched to, or that was changed.
        target: Option<String>,
        /// The terminal.
        tty: Option<String>,
        /// The process.
        pid: Option<i32>,
        /// The parent of `pid`.
        parent: Option<i32>,
        /// The unit of systemd in which it happened, or that was started.
        service: Option<String>,
        /// A login's method, a request's status, `refused` for sudo, `deleted` or `not_in_image` for a program, `output` for a line that a service printed, `configured` for a service's shell line that stands in root's older configuration, the cause of a `gap`, or `anybody` for a secret that all can read.
        status: Option<String>,
        /// A file's permissions in octal.
        mode: Option<String>,
        /// When a file's content last changed, in seconds since 1970. Its owner can set this to any time.
        mtime: Option<i64>,
        /// When a login ended, if that is recorded. Of a `gap` or a `piece` of the record, its end.
        ended_ms: Option<i64>,
        /// True for a line of a shell history that has no time: it was typed before `time_ms`. Of a secret file: it was not read since its last change.
        untimed: Option<bool>,
        /// How many later rows like this one were left out, by `repeats_max` or by the recorder.
        count: Option<u32>,
        /// The addresses, key fingerprints and destinations of SSH that the row names. Of a request, also its proxies and its script. Of a process, also where it is connected to. Of a startup file, also the programs that it starts. Of a secret file, the ids of its cloud access keys.
        mentions: Option<Vec<String>>,
        /// What a command, a script or a startup file does, such as `covers_tracks`.
        behaviour: Option<Vec<String>> => crate::table::BEHAVIOURS,
        /// The first 12 characters of the id of the container in which it happened.
        container: Option<String>,
        /// The name of that container, in Kubernetes as `NAMESPACE/POD/CONTAINER`.
        container_name: Option<String>,
        /// Of a process: true if it has left that container.
        escaped: Option<bool>,
        /// The file that has the record.
        source: String,
        /// The number of its line, from 1.
        line: Option<u32>,
        /// From the recorder: the host's own port of a connection.
        local_port: Option<u16>,
        /// From the recorder: the process that acted and its ancestors, the nearest first, each as `PID@START_MS`.
        lineage: Option<Vec<String>>,
        /// From the recorder: the program of each process in `lineage`.
        programs: Option<Vec<String>>,
        /// From the recorder: the address and the port of the client that the process was serving.
        client: Option<String>,
        /// From the recorder: when it first saw the same program do the same kind of thing in the same service.
        first_seen_ms: Option<i64>,
        /// From the recorder: where the host has the file, if the process has a root folder or a `/tmp` of its own.
        host_path: Option<String>,
        /// From the recorder: the earlier `path` of a file that was renamed.
        moved_from: Option<String>,
    }
}
