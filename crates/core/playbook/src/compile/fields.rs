//! The fields of each construct of the language: their names for the compiler, and their schemas for editors.

pub(super) use expr::document::FieldNodes as Fields;
use serde_json::{Value, json};
use strum::VariantNames;

use super::schema::{
    self, IDENTIFIER, PLAYBOOK_NAME, SIZE_PATTERN, count, flag, list, named, pattern, refer, text,
    with_one_of,
};
use super::settings::SettingType;
use super::{policy, triggers};

/// The fields of one construct.
pub(super) type FieldNames = &'static [&'static str];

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
pub(super) const LOOP_STEP: FieldNames = &["loop", "needs", "when"];

fn failure_reaction() -> Value {
    json!({"anyOf": [{"enum": ["fail", "continue"]}, on_failure()]})
}

expr::constructs! {
    TOP, top, required ["playbook", "version", "steps"] {
        "playbook": "The playbook's name." => pattern(PLAYBOOK_NAME),
        "version": "The version number. Increase it with each change." => count(u32::MAX),
        "info": "Information for readers. It does not affect runs." => info(),
        "owner": "Who is told when a triggered run fails, as KIND:ADDRESS. Default: the team's contact." => text(),
        "triggers": "The triggers that start a run automatically." => json!({
            "type": "array",
            "items": with_one_of(trigger(), triggers::KINDS),
            "maxItems": triggers::TRIGGERS_MAX,
        }),
        "settings": "The constants that `cordon playbook arm` asks for, in this order." => named(setting()),
        "inputs": "The inputs of a run." => named(input()),
        "limits": "Limits for the whole run." => limits(),
        "targets": "Named sets of hosts. They are frozen when the run is planned, or narrowed by a result."
            => named(json!({"if": {"required": ["within"]}, "then": narrowed(), "else": with_one_of(targets(), &["hosts", "select"])})),
        "let": "Named values. Each is an expression, or a value with `${...}` in it, and may read those above it."
            => named(refer("value")),
        "defaults": "The fields that steps get unless they have their own." => defaults(),
        "steps": "The steps. Steps without `needs` start at once." => schema::steps(),
        "finally": "Steps that always run, one at a time, after all other steps. They cannot fail the run."
            => named(json!({"allOf": [refer("step"), {"properties": {"needs": false}}]})),
        "outputs": "The values that the run returns." => named(refer("value")),
    }
    INFO, info, required [] {
        "attack": "Techniques of MITRE ATT&CK." => list(text(), 0),
        "category": "The kind of incident that the playbook handles." => text(),
        "impact": "From 0 to 100, as in CACAO." => json!({"type": "integer", "minimum": 0, "maximum": 100}),
        "tlp": "Traffic Light Protocol: who may see it." => text(),
        "manual_minutes": "How long a person would need for one run. Reports add it up." => json!({"type": "integer", "minimum": 1, "maximum": 10_000}),
        "owner": "The person or team that maintains the playbook." => text(),
        "description": "A short description of the playbook." => text(),
    }
    INPUT, input, required ["type"] {
        "type": "The type of the value." => refer("type"),
        "from": "The input's value in a triggered run: an expression over `event` or `group`." => refer("value"),
        "default": "The value to use if none is given." => refer("value"),
        "min": "The minimum length of a text or list, or the minimum value of a number." => refer("number"),
        "max": "The maximum length of a text or list, or the maximum value of a number." => refer("number"),
        "distinct": "Remove duplicates and keep the first of each." => flag(),
        "pattern": "A regular expression that the whole text must match." => text(),
        "media": "The media type of an artifact." => text(),
        "max_bytes": "The maximum size of an artifact." => refer("size"),
    }
    SETTING, setting, required ["type", "description"] {
        "type": "Which answers are valid, and what is set up for them." => json!({"enum": SettingType::VARIANTS}),
        "description": "What the person is asked for." => text(),
        "without": "What happens without it. A setting that has this field is optional." => text(),
        "action": "For a connection: the action that it must provide." => text(),
        "kinds": "For a connection: its usual kinds, the preferred one first." => list(text(), 1),
        "label": "For `hosts`: the label to suggest if a host has it, as KEY=VALUE." => text(),
        "fallback": "For `hosts`: the setting whose hosts are suggested otherwise." => text(),
        "usual": "For `paths`: the paths to suggest." => list(text(), 1),
        "paths": "For `backup_server`: the setting with the paths that the backups must contain." => text(),
        "role": "For `backup_server`: the role of those who choose the backup to restore." => text(),
        "hosts": "For `logins`: the setting with the hosts whose logs are followed." => text(),
    }
    FIELD, field, required ["type"] {
        "type": "The type of the value." => refer("type"),
        "default": "The value to use if none is given. With null, the field is optional." => refer("value"),
        "min": "The minimum length of a text or list, or the minimum value of a number." => refer("number"),
        "max": "The maximum length of a text or list, or the maximum value of a number." => refer("number"),
        "distinct": "Remove duplicates and keep the first of each." => flag(),
        "pattern": "A regular expression that the whole text must match." => text(),
    }
    LIMITS, limits, required [] {
        "timeout": "The run is cancelled when it takes longer." => refer("duration"),
        "max_targets": "A plan with more hosts is refused." => count(u32::MAX),
        "concurrency": "Limits the number of active runs of this playbook." => concurrency(),
        "lock": "Values that only one active run may hold at a time." => lock(),
    }
    CONCURRENCY, concurrency, required ["max"] {
        "key": "Runs with the same key count together." => refer("value"),
        "max": "The maximum number of active runs with the same key." => count(triggers::CONCURRENCY_MAX),
        "on_conflict": "What to do with a run that exceeds the limit." => json!({"enum": ["refuse", "drop", "queue"]}),
    }
    LOCK, lock, required ["each"] {
        "each": "A list; each of its items is locked." => refer("value"),
        "on_conflict": "What to do if another run has locked an item." => json!({"enum": ["refuse", "drop_item", "queue"]}),
    }
    TRIGGER, trigger, required [] {
        "event": "The OCSF class of the events that start a run." => refer("class"),
        "when": "A condition on `event`, or on a threshold's `group`. A run starts only if it holds." => refer("condition"),
        "threshold": "Starts a run when enough events with the same key arrive within a time window." => threshold(),
        "schedule": "Minute, hour, day of month, month, day of week, as in cron."
            => json!({"type": "string", "examples": ["0 6 * * 1-5"]}),
        "time_zone": "An IANA time zone name. Default: UTC."
            => json!({"type": "string", "examples": ["Europe/Zurich"]}),
        "catch_up": "Start one run to make up for missed scheduled runs." => flag(),
        "submission": "Starts a run when a file is submitted under this name." => pattern(PLAYBOOK_NAME),
        "webhook": "Starts a run when a request arrives for this webhook." => pattern(PLAYBOOK_NAME),
        "change": "Starts a run when this changes in Cordon itself."
            => json!({"enum": crate::manifest::Change::ALL.map(crate::manifest::Change::as_str)}),
        "dedupe": "One run for each key within the window." => dedupe(),
    }
    THRESHOLD, threshold, required ["event", "by", "at_least", "within"] {
        "event": "The OCSF class of the events." => refer("class"),
        "when": "A condition on `event`. Only matching events count." => refer("condition"),
        "by": "The key: an expression over `event`." => refer("condition"),
        "at_least": "The number of events needed." => count(triggers::AT_LEAST_MAX),
        "within": "The window, at most 31 days." => refer("duration"),
    }
    DELAY, delay, required ["until"] {
        "until": "A time, or a date that stands for 00:00 UTC. It may be an expression." => text(),
    }
    DEDUPE, dedupe, required ["key", "window"] {
        "key": "Firings or tasks with the same key are duplicates." => refer("value"),
        "window": "How long duplicates are ignored. At most 31 days." => refer("duration"),
    }
    TARGETS, targets, required [] {
        "hosts": "The ids of the agents." => refer("value"),
        "select": "A condition on `agent`. Selects every matching agent." => refer("condition"),
        "max": "The maximum number of hosts. A plan with more is refused." => count(u32::MAX),
        "allow_empty": "Allow the set to be empty." => flag(),
    }
    NARROWED, narrowed, required ["within", "hosts"] {
        "within": "The frozen set that contains this one." => pattern(IDENTIFIER),
        "hosts": "The ids of hosts, or tasks or entries of earlier steps, which stand for their hosts." => refer("value"),
        "max": "The maximum number of hosts. A step with more fails." => count(u32::MAX),
    }
    DEFAULTS, defaults, required [] {
        "on_hosts": "For steps with `do` and `targets`." => action_defaults(),
        "on_coordinator": "For steps with `do` and without `targets`." => action_defaults(),
        "notify": "For steps with `notify`." => message_defaults(),
    }
    ACTION_DEFAULTS, action_defaults, required [] {
        "strategy": "Controls the rollout of a step's tasks." => strategy(),
        "retry": "The retry policy for failed tasks." => retry(),
        "timeout": "Time limits for each task." => timeout(),
        "on_failure": "How the run reacts if a step fails." => failure_reaction(),
    }
    MESSAGE_DEFAULTS, message_defaults, required [] {
        "retry": "The retry policy for failed messages." => retry(),
        "timeout": "Time limits for each message." => timeout(),
        "on_failure": "How the run reacts if a step fails." => failure_reaction(),
    }
    STEP, step, required [] {
        "do": "An action of the catalogue." => schema::action_name(),
        "decide": "A list of rules. The first match sets the output. The last rule must be `else`." => schema::rules(),
        "score": "Rules whose points are added up. Each matching rule is recorded with its note."
            => list(score_rule(), 1),
        "ask": "Asks people to fill in a form." => ask(),
        "notify": "Sends a notification." => notify(),
        "wait_event": "Waits for an event." => wait_event(),
        "playbook": "Runs another playbook; `with` gives its inputs." => sub_playbook(),
        "loop": "Steps that are repeated." => repeat(),
        "with": "The parameters." => json!({"type": "object"}),
        "needs": "`a`: a succeeded; `b.done`: b ended in any way; `c.failed`: c failed. Default: start at once."
            => list(pattern("^[a-z][a-z0-9_]{0,62}([.](done|failed))?$"), 0),
        "when": "The step or task is skipped if this condition is false." => refer("condition"),
        "targets": "The name of a target set. The step has one task for each host." => pattern(IDENTIFIER),
        "foreach": "One task for each item of a list." => foreach(),
        "strategy": "Controls the rollout of the step's tasks." => strategy(),
        "gate": "Requires approval before tasks start." => gate(),
        "retry": "The retry policy for failed tasks." => retry(),
        "timeout": "Time limits for each task." => timeout(),
        "delay": "How long to wait before the first task: a duration, an expression that gives one, or `until`."
            => json!({"anyOf": [refer("duration"), pattern("[$][{]"), delay()]}),
        "expect": "A condition on `output`; false fails the task." => refer("condition"),
        "on_failure": "How the run reacts if this step fails. Default: `fail`." => failure_reaction(),
        "compensate": "The action that undoes this one. Optional if the catalogue declares an inverse."
            => refer("compensate"),
        "probe": "A read-only action and a condition on its output, which check whether an unknown task took effect."
            => refer("probe"),
        "dedupe": "Triggered runs with the same key send the message, ask the question or examine a host only once." => dedupe(),
        "batch": "Triggered runs share one run of this step's playbook, which starts at most once in this time."
            => refer("duration"),
    }
    FOREACH, foreach, required ["in", "as"] {
        "in": "The list: an expression, or its items." => json!({"anyOf": [refer("condition"), {"type": "array"}]}),
        "as": "The variable name for the current item." => pattern(IDENTIFIER),
        "max_parallel": "The maximum number of tasks that run at once." => count(u32::MAX),
        "distinct": "Remove duplicates and keep the first of each." => flag(),
        "host": "An expression that gives the host on which an item runs." => refer("condition"),
    }
    STRATEGY, strategy, required [] {
        "max_parallel": "The maximum number of tasks that run at once." => count(u32::MAX),
        "canary": "The number of tasks to run first. The others run only if these succeed." => count(u32::MAX),
        "waves": "The sizes of successive waves, each a number or a percentage of the tasks." => json!({
            "type": "array",
            "minItems": 1,
            "maxItems": policy::WAVES_MAX,
            "items": {"type": ["integer", "string"], "minimum": 1, "pattern": "^[0-9.eE+-]+\\s*%$"},
        }),
        "soak": "How long to wait between waves." => refer("duration"),
        "fail_when": "A condition on `failed`, `ok`, `unknown` and `total` that fails the step. Default: `failed > 0`."
            => refer("condition"),
        "barrier": "Wait until the previous step has ended on all hosts." => flag(),
        "stage": "Steps that have a stage and the same needs are approved together. Each host does the lowest stage first."
            => json!({"type": "integer", "minimum": 1}),
    }
    GATE, gate, required ["approve"] {
        "when": "A condition that selects the tasks that need approval. Default: all tasks." => refer("condition"),
        "approve": "Who must approve the tasks." => approve(),
    }
    APPROVE, approve, required ["roles", "expires"] {
        "roles": "The roles that may approve. Any one of them is enough." => refer("roles"),
        "quorum": "The number of approvers needed. Default: 1." => count(policy::QUORUM_MAX),
        "expires": "How long to wait for approval." => refer("duration"),
        "on_expiry": "What to do when the request expires. Default: `reject`."
            => json!({"enum": ["reject", "escalate"]}),
        "escalate_to": "The roles to ask on escalation." => refer("roles"),
        "not": "Set to `requester` to forbid approval by the person who started the run."
            => json!({"enum": ["requester"]}),
    }
    RETRY, retry, required ["max"] {
        "max": "The maximum number of retries." => count(policy::RETRIES_MAX),
        "initial": "The delay before the first retry. Default: `1s`." => refer("duration"),
        "factor": "Each delay is the previous delay times this factor. Default: 2."
            => json!({"type": ["number", "string"], "minimum": 1, "maximum": 10, "pattern": SIZE_PATTERN}),
        "max_delay": "The maximum delay between attempts. Default: `5m`." => refer("duration"),
        "jitter": "Vary the delays, so that tasks do not all retry at once. Default: true." => flag(),
        "when": "A condition on `error`. Only matching errors are retried." => refer("condition"),
    }
    TIMEOUT, timeout, required [] {
        "queue": "How long to wait for an offline host, or for the limit of a connection." => refer("duration"),
        "attempt": "How long one attempt may run." => refer("duration"),
        "total": "How long the task may take, retries included." => refer("duration"),
        "heartbeat": "How long a host may be silent during an attempt." => refer("duration"),
    }
    ON_FAILURE, on_failure, required [] {
        "compensate": "Steps to undo." => list(pattern(IDENTIFIER), 0),
        "notify": "The recipients to notify." => refer("recipients"),
    }
    COMPENSATE, compensate, required ["do"] {
        "do": "An action of the catalogue." => schema::action_name(),
        "with": "The parameters." => json!({"type": "object"}),
    }
    PROBE, probe, required ["do", "expect"] {
        "do": "An action of the catalogue." => schema::action_name(),
        "with": "The parameters." => json!({"type": "object"}),
        "expect": "A condition on the probe's `output`. True means that the task took effect." => refer("condition"),
    }
    RULE, rule, required [] {
        "when": "The condition." => refer("condition"),
        "set": "The output values, by name." => json!({"type": "object"}),
        "else": "The output if no rule matches. Must be the last rule." => json!({"type": "object"}),
    }
    SCORE_RULE, score_rule, required ["add", "when"] {
        "add": "The points to add." => json!({"type": "integer", "minimum": i32::MIN, "maximum": i32::MAX}),
        "when": "The points are added if this condition is true." => refer("condition"),
        "note": "An explanation for readers." => text(),
    }
    ASK, ask, required ["roles", "expires", "form"] {
        "roles": "The roles that may answer." => refer("roles"),
        "expires": "How long to wait for an answer." => refer("duration"),
        "form": "The fields of the form." => named(field()),
        "text": "The question." => refer("value"),
    }
    NOTIFY, notify, required ["to", "text"] {
        "to": "The recipients, each as KIND:ADDRESS." => refer("recipients"),
        "severity": "The severity of the notification." => refer("value"),
        "text": "The message." => refer("value"),
    }
    WAIT_EVENT, wait_event, required ["event", "expires"] {
        "event": "The OCSF class of the events." => refer("class"),
        "when": "A condition on `event`. Only a matching event ends the wait." => refer("condition"),
        "expires": "How long to wait for the event." => refer("duration"),
    }
    SUB_PLAYBOOK, sub_playbook, required ["name"] {
        "name": "The name of a published playbook, or `library:NAME`." => pattern("^(library:)?[a-z0-9-]{1,63}$"),
        "version": "The version to run. Default: the newest." => count(u32::MAX),
        "wait": "Whether this step waits for the child run to end. Default: true." => flag(),
        "max_depth": "The maximum nesting depth of playbooks." => count(crate::manifest::DEPTH_MAX),
    }
    LOOP, repeat, required ["while", "max", "body"] {
        "while": "The loop repeats while this condition is true." => refer("condition"),
        "max": "The maximum number of rounds." => count(super::looping::ROUNDS_MAX),
        "body": "The steps of a round." => named(refer("step")),
        "collect": "A value of each round. The loop's output lists them in `collected`." => refer("value"),
    }
}
