//! The known fields of each construct.

pub(super) use expr::document::FieldNodes as Fields;

/// The fields of one construct.
pub(super) type FieldNames = &'static [&'static str];

pub(super) const TOP: FieldNames = &[
    "playbook", "version", "info", "triggers", "inputs", "limits", "targets", "steps", "finally", "outputs",
];
pub(super) const INFO: FieldNames = &["attack", "category", "impact", "tlp", "owner", "description"];
pub(super) const INPUT: FieldNames = &[
    "type",
    "from",
    "default",
    "min",
    "max",
    "distinct",
    "pattern",
    "media",
    "max_bytes",
];
pub(super) const FIELD: FieldNames = &["type", "default", "min", "max", "distinct", "pattern"];
pub(super) const LIMITS: FieldNames = &["timeout", "max_targets", "concurrency", "lock"];
pub(super) const CONCURRENCY: FieldNames = &["key", "max", "on_conflict"];
pub(super) const LOCK: FieldNames = &["each", "on_conflict"];
pub(super) const TRIGGER: FieldNames = &[
    "event",
    "when",
    "threshold",
    "schedule",
    "time_zone",
    "catch_up",
    "submission",
    "webhook",
    "dedupe",
];
pub(super) const THRESHOLD: FieldNames = &["event", "when", "by", "at_least", "within"];
pub(super) const DEDUPE: FieldNames = &["key", "window"];
pub(super) const TARGETS: FieldNames = &["hosts", "select", "max", "allow_empty"];
pub(super) const STEP: FieldNames = &[
    "do",
    "decide",
    "score",
    "ask",
    "notify",
    "wait_event",
    "playbook",
    "loop",
    "with",
    "needs",
    "when",
    "targets",
    "foreach",
    "strategy",
    "gate",
    "retry",
    "timeout",
    "delay",
    "expect",
    "on_failure",
    "compensate",
    "probe",
];
/// The step kinds. A step has exactly one.
pub(super) const KINDS: FieldNames = &[
    "do",
    "decide",
    "score",
    "ask",
    "notify",
    "wait_event",
    "playbook",
    "loop",
];
pub(super) const FOREACH: FieldNames = &["in", "as", "max_parallel", "distinct", "host"];
pub(super) const STRATEGY: FieldNames = &["max_parallel", "canary", "waves", "soak", "fail_when", "barrier"];
pub(super) const GATE: FieldNames = &["when", "approve"];
pub(super) const APPROVE: FieldNames = &["roles", "quorum", "expires", "on_expiry", "escalate_to", "not"];
pub(super) const RETRY: FieldNames = &["max", "initial", "factor", "max_delay", "jitter", "when"];
pub(super) const TIMEOUT: FieldNames = &["queue", "attempt", "total", "heartbeat"];
pub(super) const ON_FAILURE: FieldNames = &["compensate", "notify"];
pub(super) const COMPENSATE: FieldNames = &["do", "with"];
pub(super) const PROBE: FieldNames = &["do", "with", "expect"];
pub(super) const RULE: FieldNames = &["when", "set", "else"];
pub(super) const SCORE_RULE: FieldNames = &["add", "when", "note"];
pub(super) const ASK: FieldNames = &["roles", "expires", "form", "text"];
pub(super) const NOTIFY: FieldNames = &["to", "severity", "text"];
pub(super) const WAIT_EVENT: FieldNames = &["event", "when", "expires"];
pub(super) const SUB_PLAYBOOK: FieldNames = &["name", "version", "wait", "max_depth"];
pub(super) const LOOP: FieldNames = &["while", "max", "body"];
pub(super) const LOOP_STEP: FieldNames = &["loop", "needs", "when"];
