//! Every limit of the state machine and the planner. All nodes must agree on the limits that `apply` uses, so changing
//! one changes the meaning of the log.

/// Host facts of one agent, bytes of JSON.
pub const FACTS_BYTES_MAX: usize = 16 * 1024;
/// Problems that one agent reports of its host.
pub(crate) const PROBLEMS_MAX: usize = 16;
/// Descriptions of what an isolated host still reaches.
pub(crate) const ALLOWED_MAX: usize = 64;
/// The most machines that are tracked for one agent's identity.
pub(crate) const MACHINES_MAX: usize = 8;
/// A copy of a machine that was not seen for this long is gone.
pub(crate) const COPY_GONE_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// Addresses remembered per agent as having presented one of its former keys.
pub(crate) const FORMER_KEYS_MAX: usize = 4;
/// The alarm about a former key ends when it was not shown for this long.
pub(crate) const FORMER_KEY_GONE_MS: u64 = 24 * 60 * 60 * 1000;
/// Messages from a machine's earlier sessions arrive within this time, or never.
pub(crate) const MESSAGE_LATE_MS: u64 = 60 * 1000;
/// Keys of one agent that are remembered beside its newest two.
pub(crate) const KEYS_MAX: usize = 16;
/// Labels of one agent.
pub(crate) const LABELS_MAX: usize = 64;
/// One label's name or value, bytes.
pub const LABEL_BYTES_MAX: usize = 256;
/// Output of one task, bytes of JSON.
pub const OUTPUT_BYTES_MAX: usize = 64 * 1024;
/// Child runs of one step whose outputs exceed [`OUTPUT_BYTES_MAX`] and can be read together.
pub(crate) const LARGE_CHILD_OUTPUTS_MAX: usize = 64;
/// An error message of one task, bytes; longer ones are cut.
pub const MESSAGE_BYTES_MAX: usize = 1024;
/// The text of one published playbook.
pub(crate) const PLAYBOOK_BYTES_MAX: usize = 512 * 1024;
/// Versions of published playbooks, of all together.
pub(crate) const PUBLISHED_MAX: usize = 10_000;
/// Their texts, of all together: they are part of every snapshot.
pub(crate) const PUBLISHED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Agents that one join token can admit.
pub const TOKEN_USES_MAX: u32 = 100_000;
/// Join tokens that are kept. The oldest that can no longer be used make room.
pub(crate) const TOKENS_MAX: usize = 10_000;
/// Members in the address book.
pub const NODES_MAX: usize = 64;
/// Concurrently active runs.
pub const ACTIVE_RUNS_MAX: usize = 10_000;
/// Active-run slots reserved for runs that people start. Triggered runs and child runs cannot use them.
pub const RUNS_FOR_PEOPLE: usize = 1_000;
/// Of the other slots, those that are kept for playbooks that contain or page.
pub const RUNS_FOR_URGENT: usize = 1_000;
/// Unattended runs of one playbook take at most this many slots for each one that they leave free.
pub(crate) const RUNS_PER_FREE_SLOT: usize = 8;
/// Active descendants of one run, across all levels. This bounds a recursive playbook.
pub const RUNS_BELOW_MAX: usize = 1_000;
/// Hosts in all target sets of one run.
pub(crate) const RUN_TARGETS_MAX: usize = 200_000;
/// Tasks of one step: bounded by the largest target set, and this bounds a `foreach`.
pub(crate) const STEP_TASKS_MAX: usize = 100_000;
/// Evaluation steps in one planning pass over a run, during which the log is not applied. At the limit the planner
/// proposes its decisions so far. It may overrun by one expression, which has its own limit.
pub const PASS_EVAL_STEPS_MAX: u64 = expr::eval::STEPS_MAX;
/// Evaluation steps for a gate's condition across all tasks of a step. Tasks beyond the limit need approval.
pub(crate) const GATE_STEPS_MAX: u64 = 10 * PASS_EVAL_STEPS_MAX;
/// Evaluation steps for all tasks of one step, across all planning passes. More is refused.
pub(crate) const STEP_STEPS_MAX: u64 = 200 * PASS_EVAL_STEPS_MAX;
/// Steps of one run, `finally` included.
pub const STEPS_MAX: usize = playbook::manifest::STEPS_MAX;
/// Steps of one run, including undo steps and their notifications.
pub(crate) const RUN_STEPS_MAX: usize = 3 * STEPS_MAX;

/// The values that one loop collects, bytes of JSON. They must fit one decision, beside the outputs of the last round.
pub(crate) const COLLECTED_BYTES_MAX: usize = 768 * 1024;

/// The cluster's named constants, all together: every run carries them in its first entry.
pub(crate) const CONSTANTS_BYTES_MAX: usize = 64 * 1024;

/// Stores, block lists included.
pub(crate) const STORES_MAX: usize = 100;
/// The rows of all stores, in bytes: they are part of every snapshot. Block lists may exceed it.
pub(crate) const STORES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The rows of one store, in bytes.
pub const STORE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Rows of one store.
pub const STORE_ROWS_MAX: usize = 100_000;
/// One row, in bytes. A task's output has room for it.
pub(crate) const STORE_ROW_BYTES_MAX: usize = 32 * 1024;
/// What a row counts beside its key and its fields.
pub(crate) const STORE_ROW_OVERHEAD_BYTES: usize = 64;
/// Fields of one store.
pub(crate) const STORE_FIELDS_MAX: usize = 64;
/// The readers of one store, and its writers.
pub(crate) const STORE_ROLES_MAX: usize = 16;
/// A pull of a served store enters the log only if the last one that did is older than this.
pub const STORE_PULL_NOTED_MS: u64 = 10 * 60 * 1000;

/// Requests whose answers are remembered. With 1,000 requests a second that is a minute; a client
/// that retries does so within seconds.
pub(crate) const REQUESTS_REMEMBERED_MAX: usize = 65_536;
/// Audit records in the state of a cluster whose feature level has no archive. Older ones are dropped.
pub(crate) const AUDIT_RECORDS_MAX: usize = 200_000;
/// The newest audit records that stay in the state. Older ones move to the archive.
pub const AUDIT_RECORDS_KEPT: u64 = 10_000;
/// Audit records in one item of the archive. They leave the state in multiples of this.
pub const AUDIT_ITEM_RECORDS: u64 = 500;
/// Finished runs of people in the state, and as many of triggers. Beyond this, the oldest that changed nothing move to the archive before their time.
pub const FINISHED_RUNS_KEPT: usize = 2_000;
/// Like [`FINISHED_RUNS_KEPT`], for runs that have something to retry or that an open incident offers.
pub(crate) const RETRIABLE_RUNS_KEPT: usize = 20_000;
/// Custody records in one batch of the archive.
pub(crate) const BATCH_CUSTODY_RECORDS_MAX: usize = 2_000;
/// Runs and incidents in one batch of the archive, not counting child runs.
pub(crate) const BATCH_ITEMS_MAX: usize = 500;
/// Estimated bytes of runs or of incidents at which a batch of the archive is closed.
pub(crate) const BATCH_BYTES: usize = 8 * 1024 * 1024;
/// Audit records in one batch of the archive.
pub(crate) const BATCH_AUDIT_RECORDS_MAX: u64 = 10_000;
/// Estimated bytes of tasks in finished runs. Above it, the run that finished first loses its tasks and their outputs.
/// The run, its steps, counts and outputs stay.
pub(crate) const FINISHED_TASK_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The same limit for runs that a rollback could undo. They lose their tasks only when no other run has any left.
pub(crate) const CHANGING_TASK_BYTES_MAX: usize = 2 * FINISHED_TASK_BYTES_MAX;
/// Tasks of other runs that share one run.
pub(crate) const BATCHED_TASKS_MAX: usize = 4_000;
/// Approval requests that are kept once they are over. The oldest makes room; the audit has them all.
pub(crate) const APPROVALS_OVER_MAX: usize = 10_000;
/// Roles that operators hold, all together.
pub(crate) const ROLE_BINDINGS_MAX: usize = 10_000;
/// People whom the cluster knows.
pub(crate) const PEOPLE_MAX: usize = 10_000;
/// Certificates that are remembered of one person.
pub(crate) const CERTIFICATES_REMEMBERED_MAX: usize = 16;
/// The subject of an account at a provider (OpenID Connect Core, 2).
pub(crate) const SUBJECT_BYTES_MAX: usize = 255;
/// Logins of one person that are valid at once.
pub(crate) const LOGINS_MAX: usize = 16;
/// Sessions of the team's console that one person has.
pub(crate) const PERSON_SESSIONS_MAX: usize = 16;
/// The same for all people.
pub(crate) const CONSOLE_SESSIONS_MAX: usize = 2_000;
/// The longest life of such a session.
pub(crate) const SESSION_DAYS_MAX: u64 = 90;
/// How long a pairing code waits for its device.
pub const PAIRING_MINUTES: u64 = 10;
/// An entry of the denylist stays at least this long. No certificate of a person lasts longer than 365 days.
pub(crate) const REVOCATION_KEPT_DAYS: u64 = 400;
/// Entries of the denylist for operators and coordinators.
pub(crate) const REVOCATIONS_MAX: usize = 10_000;
/// Roles that the policy names as approvers.
pub(crate) const APPROVER_ROLES_MAX: usize = 16;
/// Accounts that the policy protects.
pub(crate) const PROTECTED_ACCOUNTS_MAX: usize = 1_000;
/// Connections that have a rule.
pub(crate) const CONNECTION_RULES_MAX: usize = 256;
/// Roles and scopes that the rule of one connection names.
pub(crate) const CONNECTION_RULE_ENTRIES_MAX: usize = 64;
/// Changes of labels or of the policy that wait for approvers.
pub(crate) const CHANGES_WAITING_MAX: usize = 1_000;
/// Broken glasses that wait for a review.
pub(crate) const REVIEWS_WAITING_MAX: usize = 100;
/// How long a run may contain without approval after the glass was broken.
pub(crate) const BREAK_GLASS_MS: u64 = 60 * 60 * 1000;
/// The least time that the policy may give approvers. With less, nobody could approve a better policy.
pub(crate) const APPROVAL_MS_MIN: u64 = 60 * 1000;
/// How long tasks that the policy holds back wait for further hosts of their step, so that people are asked once.
pub(crate) const GATHER_MS: u64 = 2 * 1000;
/// The period of the caps per hour.
pub(crate) const CAP_PERIOD_MS: u64 = 60 * 60 * 1000;
/// How long a host counts as isolated after it was told to isolate itself. By then its agent reports the isolation.
pub(crate) const ISOLATION_REPORTED_MS: u64 = 2 * 60 * 1000;
/// By this time after a task, its agent has reported the measure that the task began.
pub(crate) const MEASURE_REPORTED_MS: u64 = 15 * 1000;
/// How often a measure that does not last is ordered again, before people must see to it.
pub(crate) const MEASURE_REPEATS_MAX: u32 = 3;
/// The shortest time for which a measure is renewed.
pub(crate) const RENEWAL_MS_MIN: u64 = 60 * 1000;
/// How long a host has to begin a task that is repeated for a measure.
pub(crate) const REPEAT_START_MS: u64 = 60 * 1000;
/// For this long after a task that lifts a measure, the host's measures of that kind may end without an alarm.
pub(crate) const LIFT_REPORTED_MS: u64 = 60 * 1000;
/// The most lost measures that the alarms of one host name.
pub(crate) const LOST_MEASURES_MAX: usize = 16;
/// How long the alarm about a lost measure lasts.
pub(crate) const LOST_MEASURE_ALARM_MS: u64 = 24 * 60 * 60 * 1000;
/// How long a host counts as contained after something was disabled, paused or removed on it.
pub(crate) const CONTAINED_MS: u64 = 24 * 60 * 60 * 1000;
/// How long the agent of a contained host may be away without an alarm.
pub(crate) const CONTAINED_AWAY_MS: u64 = 60 * 1000;
/// How often a task is repeated because its agent stopped. The task itself may be what crashes the agent.
pub(crate) const RESTARTS_MAX: u32 = 3;
/// How long after its task a measure is still listed, if its agent no longer knows of it.
pub(crate) const MEASURE_ABSENT_SHOWN_MS: u64 = 24 * 60 * 60 * 1000;
/// How long a host counts as isolated over a connection. A release in the other system is never reported.
pub(crate) const DEVICE_ISOLATED_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// How long one approval may be waited for, and again after an escalation.
pub(crate) const APPROVAL_MS_MAX: u64 = playbook::manifest::GATE_MS_MAX;
/// The label and value that mark hosts on which one person alone cannot approve anything above `collect`.
pub const CRITICAL_LABEL: (&str, &str) = ("criticality", "critical");
/// The largest share of the fleet, in percent, that one person alone may act on.
pub(crate) const FLEET_PERCENT_MAX: usize = 5;
/// Files that have custody records in the archive. At the bound further records stay in the state.
pub(crate) const ARCHIVED_FILES_MAX: usize = 5_000_000;
/// Custody records in the state. At the bound new evidence is refused.
pub(crate) const CUSTODY_RECORDS_MAX: usize = 1_000_000;
/// Custody records that one request of a person deletes.
pub const DELETED_AT_ONCE_MAX: usize = 10_000;
/// Deleted files that are known as such. The audit has all.
pub(crate) const DELETIONS_REMEMBERED_MAX: usize = 10_000;
/// Copies of deleted files that one holder has still to remove. At the bound nothing more is deleted.
pub(crate) const REMOVALS_OWED_MAX: usize = 1_000_000;
/// Legal holds.
pub(crate) const HOLDS_MAX: usize = 5_000;
/// Each text field of a submitted file: its name, its media type, the submission's name.
pub(crate) const HANDED_IN_TEXT_BYTES_MAX: usize = 256;

/// Estimated bytes of all incidents. The oldest closed ones make room; if all are open, no more are opened.
pub const INCIDENTS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Estimated bytes of one incident. From half of it on, the same key opens a new incident.
pub(crate) const INCIDENT_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Runs of one incident, without their child runs. From half of it on, the same key opens a new incident.
pub(crate) const INCIDENT_RUNS_MAX: usize = 2_000;
/// An incident with this many runs is an outbreak, and must stay one incident.
pub(crate) const OUTBREAK_RUNS: usize = 100;
/// An outbreak may have this many times the runs and the bytes of another incident.
pub(crate) const OUTBREAK_FACTOR: usize = 10;
/// Mutes in force. As many ended ones are kept.
pub(crate) const MUTES_MAX: usize = 500;
/// Every mute ends, so that none is forgotten.
pub(crate) const MUTE_DAYS_MAX: u64 = 366;
/// The recipients that are told of an incident in turn.
pub(crate) const CONTACTS_MAX: usize = 10;
/// An incident offers the runs that started this long before it was opened.
pub(crate) const INCIDENT_LOOKBACK_HOURS: u64 = 24;
/// Entries of the allow list.
pub(crate) const ALLOWLIST_MAX: usize = 5_000;

/// The nesting depth of child runs, not counting the root. It equals the playbook language's limit.
pub const DEPTH_MAX: u32 = playbook::manifest::DEPTH_MAX;
/// The default timeout for an attempt of a `playbook` step. The child run has its own deadlines and may wait for
/// approvals, so this only catches a run that was paused and forgotten.
pub(crate) const CHILD_MS_DEFAULT: u64 = 7 * 24 * 60 * 60 * 1000;

/// The default number of concurrent calls in one step.
pub(crate) const CALLS_PARALLEL_DEFAULT: u32 = 32;
/// How long a task waits for its host by default.
pub const QUEUE_MS_DEFAULT: u64 = 60 * 60 * 1000;
/// The attempt timeout if neither the playbook nor the catalogue sets one.
pub(crate) const ATTEMPT_MS_DEFAULT: u64 = 10 * 60 * 1000;
/// How long the delivery of a message may take.
pub const NOTIFY_MS_DEFAULT: u64 = 30 * 1000;
/// How long after its start deadline an attempt may still be reported as started. This allows for the agent's clock and
/// for commit latency.
pub(crate) const START_GRACE_MS: u64 = 10 * 1000;
/// How long an agent has to answer that it stopped, once it was asked to.
pub(crate) const STOP_GRACE_MS: u64 = 15 * 1000;
/// Session replacements of one agent within `SUPERSEDED_WITHIN_MS` before an alarm, even if the boot id is unchanged.
pub(crate) const SUPERSEDED_MAX: u32 = 4;
/// See [`SUPERSEDED_MAX`].
pub(crate) const SUPERSEDED_WITHIN_MS: u64 = 60 * 1000;
/// After a restore: how far the date of an agent's certificate may differ from the cluster's time.
pub(crate) const REJOIN_CLOCK_SKEW_MS: u64 = 60 * 1000;
/// After a restore: how long hosts that were enrolled after the backup are accepted.
pub(crate) const REJOIN_UNKNOWN_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// The JSON text of one event.
pub(crate) const EVENT_BYTES_MAX: usize = 64 * 1024;
/// How deep an event may be nested.
pub(crate) const EVENT_DEPTH_MAX: usize = 32;
/// Events in one command.
pub const EVENTS_MAX: usize = 500;
/// An event's key (the value of `by` or `dedupe.key`), bytes of JSON.
pub(crate) const EVENT_KEY_BYTES_MAX: usize = 1024;
/// Armed triggers of all playbooks.
pub const TRIGGERS_MAX: usize = 10_000;
/// Deduplication keys of one trigger. At the limit, the keys that expire soonest are evicted.
pub const TRIGGER_SEEN_MAX: usize = 100_000;
/// Keys for which one threshold counts events. At the bound the one that has been quiet for longest makes room.
pub const WINDOW_KEYS_MAX: usize = 10_000;
/// The texts of the events that one threshold counts, of all its keys. Beyond, the quietest key makes room.
pub(crate) const WINDOW_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The texts of the events of one key. Above the limit only the newest are kept, but all are counted.
pub(crate) const GROUP_BYTES_MAX: usize = 256 * 1024;
/// Firings that have not become runs yet. At the limit, new events are refused.
pub const FIRINGS_MAX: usize = 10_000;
/// The firings of one playbook that wait for a slot or a lock. The rest of [`FIRINGS_MAX`] stays free for other playbooks.
pub const QUEUED_FIRINGS_MAX: usize = 2_000;
/// The last part in this many of [`FIRINGS_MAX`] and [`FIRINGS_BYTES_MAX`] is kept for playbooks with few firings.
pub(crate) const FIRINGS_PER_RESERVE: usize = 10;
/// A playbook with fewer firings may use that reserve.
pub(crate) const FEW_FIRINGS: usize = 100;
/// The texts of pending firings. At the limit, new events are refused.
pub(crate) const FIRINGS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// A schedule that is later than this has missed its time.
pub(crate) const SCHEDULE_LATE_MS: u64 = 60 * 1000;

/// What the planner aims at for one command, bytes (estimated): large entries slow every small one.
pub const COMMAND_BYTES: usize = 48 * 1024;
/// One decision without its largest parameters, bytes. The rest of a log entry's 1 MiB is for its envelope.
pub(crate) const DECISION_BYTES_MAX: usize = 1_040_000;
/// The long lists of one host in one run that expressions read, bytes of JSON.
pub const HOST_LISTS_BYTES_MAX: u64 = 16 << 20;
/// The long lists of one run that expressions read, bytes of JSON.
pub(crate) const RUN_LISTS_BYTES_MAX: u64 = 64 << 20;
/// The long lists that a leader holds, bytes of JSON. Any one run fits, even if it names each list for two fields.
pub const LEADER_LISTS_BYTES_MAX: u64 = 2 * RUN_LISTS_BYTES_MAX;
/// A list counts as at least this many bytes, which limits the number of lists.
pub(crate) const LIST_BYTES_MIN: u64 = 32 << 10;
/// Further steps that an expression may take for each entry of the long lists in `steps`.
pub(crate) const LIST_ENTRY_STEPS: u64 = 100;
/// The most such further steps.
pub(crate) const LIST_STEPS_MAX: u64 = 4 * expr::eval::STEPS_MAX;
/// Rendered parameters of a message or a child run, bytes of JSON. Those of an action count as large beyond this.
pub(crate) const PARAMETERS_BYTES_MAX: usize = 256 * 1024;
/// Rendered parameters of a call. No expression has a larger result.
pub(crate) const CALL_PARAMETERS_BYTES_MAX: usize = 4 << 20;
/// Rendered parameters of a task on a host. Agents of every version read messages of 2 MiB.
pub(crate) const HOST_PARAMETERS_BYTES_MAX: usize = 2_000_000;
/// The large parameters of all tasks of one step.
pub(crate) const STEP_PARAMETERS_BYTES_MAX: usize = 64 << 20;
/// How much larger than other log entries one with decisions may be: by the parameters of one task.
pub const DECISIONS_EXTRA_BYTES_MAX: usize = CALL_PARAMETERS_BYTES_MAX;
/// How long the planner waits for its own proposals to be applied before it thinks that they were
/// dropped and decides again.
pub(crate) const PROPOSAL_WAIT_MS: u64 = 1_000;

/// The most bytes of a stored connection, in its sealed form.
pub const CONNECTION_BYTES_MAX: usize = 512 << 10;
/// The most stored connections.
pub(crate) const CONNECTIONS_MAX: usize = 256;
/// The most bytes of a published document.
pub const DOCUMENT_BYTES_MAX: usize = 512 << 10;
/// The most bytes of all published documents.
pub(crate) const DOCUMENTS_BYTES_MAX: usize = 32 << 20;
/// The most names of documents, including removed ones.
pub(crate) const DOCUMENT_NAMES_MAX: usize = 4_096;
/// The longest pause that another system can impose on a retry.
pub(crate) const RETRY_AFTER_MS_MAX: u64 = 24 * 3_600_000;
/// How long a call waits for its connection by default. It outlasts a daily quota.
pub(crate) const CALL_WAIT_MS_DEFAULT: u64 = 25 * 3_600_000;
/// The longest computed delay. A longer one is more likely a wrong date than a plan.
pub(crate) const DELAY_DAYS_MAX: u64 = 732;
/// The most runs in a row that changes in Cordon itself start, each caused by the run before it.
pub(crate) const CHANGE_DEPTH_MAX: u32 = 5;
/// The kinds of failure that are kept. The one that has not occurred for the longest time makes room.
pub(crate) const FAILURES_MAX: usize = 200;
/// The failed runs that one failure names. Further ones are only counted.
pub(crate) const FAILED_RUNS_MAX: usize = 100;
/// Unattended work that has waited this long for a limit is announced.
pub(crate) const WAIT_ALARM_MS: u64 = 3_600_000;
/// The calls that wait for one connection, in each of its two lanes.
pub(crate) const QUEUED_CALLS_MAX: usize = 100_000;
/// How often a call may send requests and then wait again. A server that refuses every request must not hold it for a day.
pub(crate) const THROTTLED_SENDS_MAX: u32 = 10;
/// Hooks in a cluster.
pub(crate) const HOOKS_MAX: usize = 100;
/// Credentials of one hook that are valid at once.
pub(crate) const HOOK_CREDENTIALS_MAX: usize = 4;
/// Requests that one hook remembers: this many that matched a listener, and as many others.
pub(crate) const HOOK_RECEIPTS_MAX: usize = 16_384;
/// Keys of a mapping that are kept for one hook, or for one host of a log source.
pub(crate) const REMEMBERED_KEYS_MAX: usize = 512;
/// The copies of one incident in other systems.
pub(crate) const MIRRORS_MAX: usize = 32;
/// The mirrors that every incident gets.
pub(crate) const DEFAULT_MIRRORS_MAX: usize = 8;
/// The comments and other changes that an incident takes from one mirror.
pub(crate) const MIRROR_CHANGES_MAX: usize = 1_000;
/// The runs whose verdicts by people are kept. That of the oldest run goes first.
pub const RUN_VERDICTS_MAX: usize = 10_000;
