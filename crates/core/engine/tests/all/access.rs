//! Roles, the two-person policy, caps, the emergency stop and the audit. The cases are in `access/`.
//!
//! A case begins with `## NAME`, in the cluster of [`cluster`]. Its lines are those of the golden scripts, and:
//!
//! | line | meaning |
//! |---|---|
//! | `PERSON: LINE` | that person gives the line; otherwise alice does |
//! | `LINE => TEXT` | its output contains the text; without this it must not be refused |
//! | `LINE == TEXT` | its output is exactly the text |
//! | `go RUN HOSTS YAML` | starts a playbook with this body; its target set `hosts` has these hosts |
//! | `glass RUN HOSTS YAML` | the same, breaking the glass |
//! | `sub NAME YAML` | publishes a playbook with this body |
//!
//! [`look`] has the lines that only look at the state.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::world::{World, agent, digest, uuid};
use catalogue::{Asset, Impact};
use engine::access::{Certificate, Party};
use engine::audit::Search;
use engine::command::{HostStatus, ReportedIsolation};
use engine::events::{Listeners, read};
use engine::id::{ApprovalId, NodeId, RunId};
use engine::state::people::access::SessionProof;
use engine::{Actor, Command, State, Timestamp};
use report::{Format, Report, RunRecord};
use serde_json::{Value, json};

/// Short names for what most steps do.
const ABBREVIATIONS: [(&str, &str); 8] = [
    (
        "DISABLE_EACH",
        "do: account.disable, with: {connection: ad, user: '${u}'}",
    ),
    (
        "GATE",
        "gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}}",
    ),
    (
        "SHADOW",
        "do: file.collect, targets: hosts, with: {paths: [/etc/shadow], max_bytes: 1MiB}",
    ),
    ("LOOK", "do: host.info, targets: hosts"),
    (
        "ISOLATE",
        "do: host.isolate, targets: hosts, with: {mode: network, ttl: 1h}",
    ),
    ("RELEASE", "do: host.release, targets: hosts"),
    (
        "KILL",
        "do: process.kill, targets: hosts, with: {processes: [{pid: 7, start_ticks: 1}], signal: KILL}",
    ),
    (
        "ONE_HOST",
        "inputs: {host: {type: host}}, targets: {hosts: {hosts: ['${inputs.host}']}}",
    ),
];

#[test]
fn no_way_leads_around_two_people() {
    assert!(check(include_str!("../access/bypasses.txt")) >= 60);
}

#[test]
fn the_policy_asks_and_lets_go() {
    assert!(check(include_str!("../access/policy.txt")) > 0);
}

#[test]
fn the_policy_fits_teams_of_any_size() {
    assert!(check(include_str!("../access/team.txt")) > 0);
}

#[test]
fn what_is_done_without_approvers_is_reviewed() {
    assert!(check(include_str!("../access/reviews.txt")) > 0);
}

#[test]
fn requesters_are_all_who_chose_what_a_run_does() {
    let cases = include_str!("../access/requesters.txt")
        .replace("TEAM", "newest-level\nuser-grant ann admin responder")
        .replace("ON_LOGIN", "triggers: [{event: authentication}]")
        .replace("KILL_A1", "targets: {hosts: {hosts: [a1]}}, steps: {s: {KILL}}")
        .replace("LOGIN", r#"{"class_uid":3002,"activity_id":1}"#);
    assert!(check(&cases) > 0);
}

#[test]
fn containers_are_guarded_as_hosts_are() {
    let cases = include_str!("../access/containers.txt")
        .replace(
            "PODS",
            "newest-level\npods a1 shop/web-0 shop/web-1 shop/db-0 critical=shop/db-0",
        )
        .replace("CUT_OFF", "do: container.isolate, targets: hosts, with");
    assert!(check(&cases) > 0);
}

#[test]
fn triggered_runs_share_work_and_requests() {
    let cases = include_str!("../access/outbreak.txt")
        .replace("CAPPED", "newest-level\npolicy {\"hosts_isolated\":1}")
        .replace("ON_ALERT", "triggers: [{event: authentication}], inputs: {host: {type: host, from: '${event.host}'}}, targets: {hosts: {hosts: ['${inputs.host}']}}")
        .replace("ON_PAIR", "triggers: [{event: authentication}], inputs: {host: {type: host, from: '${event.host}'}}, targets: {hosts: {hosts: ['${inputs.host}', '${inputs.host}0']}}")
        .replace("OVER_HOSTS", "inputs: {hosts: {type: list<host>}}, targets: {hosts: {hosts: '${inputs.hosts}'}}")
        .replace("BATCHED", "playbook: {name: kid}, batch: 1m, with: {hosts: ['${inputs.host}']}");
    let alert = |cases: String, number| {
        cases.replace(
            &format!("@a{number}"),
            &json!({"class_uid": 3002, "host": format!("a{number}")}).to_string(),
        )
    };
    assert!(check(&(0..10).fold(cases, alert)) > 0);
}

#[test]
fn broken_glass_only_tightens() {
    let cases = include_str!("../access/glass.txt")
        .replace("ALLOWED", "newest-level\nsigned-policy on {\"break_glass\":true}")
        .replace("CUT", "do: host.isolate, targets: hosts");
    assert!(check(&cases) > 0);
}

#[test]
fn rollback_skips_what_was_done_on_a_predecessor() {
    let cases = format!(
        "
## the successor is not released, and the other host is
{ALONE}
newest-level
go r a1,a2 steps: {{s: {{ISOLATE}}}}
ended r/s/a1 succeeded
ended r/s/a2 succeeded
detach a2 node=1 session=3
wait 1000
confirm a3 replace=a2
rollback r
tasks r undo-s == assigned skipped"
    );
    assert!(check(&cases) > 0);
}

#[test]
fn token_takes_no_id_of_an_enrolled_host() {
    check(
        "
## by its host name, or by a token for that id
token stolen
enroll stolen key=thief host=a1 own=1 => enrolled a1-
token named agent=a1 => exists already",
    );
}

#[test]
fn requests_read_as_a_sentence_and_can_be_withdrawn() {
    assert!(check(include_str!("../access/requests.txt")) > 0);
}

#[test]
fn roles_scopes_and_revocations_hold() {
    assert!(check(include_str!("../access/people.txt")) > 0);
}

#[test]
fn logins_and_programs_hold() {
    assert!(check(include_str!("../access/credentials.txt")) > 0);
}

#[test]
fn console_sessions() {
    assert!(check(include_str!("../access/sessions.txt")) > 0);
}

#[test]
fn a_connection_is_no_way_around_the_rules() {
    assert!(check(include_str!("../access/connections.txt")) > 0);
}

#[test]
fn routes_keep_the_rules_of_hosts_and_of_connections() {
    let cases = include_str!("../access/routes.txt").replace(
        "ROUTED",
        "newest-level\nlabels a2 site berlin edr-connection edr edr-device desk-7",
    );
    assert!(check(&cases) > 0);
}

#[test]
fn scopes_hold_for_all_that_a_run_touches() {
    let cases = include_str!("../access/reach.txt")
        .replace("NEAR_FILE", &digest("near").to_string())
        .replace("FAR_FILE", &digest("far").to_string());
    assert!(check(&cases) > 0);
}

#[test]
fn guards_hold_for_assets_and_connections() {
    assert!(check(include_str!("../access/guards.txt")) > 0);
}

#[test]
fn admins_publish_documents_and_integrations_need_two_people() {
    assert!(check(include_str!("../access/documents.txt")) > 0);
}

#[test]
fn a_response_sets_the_key_and_the_pause_of_a_retry() {
    assert!(check(include_str!("../access/call_retries.txt")) > 0);
}

#[test]
fn calls_wait_for_the_limits_of_their_connections() {
    let cases = include_str!("../access/call_waits.txt")
        .replace(
            "REFUSED_TEN_TIMES",
            &["called r/c/0 failed code=rate_limited throttle=1000\ntick 5000"; 10].join("\n"),
        )
        .replace("SIXTY_FOUR", &json!(Vec::from_iter(0..64)).to_string())
        .replace(
            "READ",
            "do: http.call, with: {connection: x, method: GET, path: /x}",
        )
        .replace(
            "WRITE",
            "do: http.call, with: {connection: x, method: PUT, path: /x}",
        )
        .replace("LIMITED", "failed code=rate_limited throttle=60000 spacing=10000");
    assert!(check(&cases) > 0);
}

#[test]
fn failures_of_unattended_runs_are_announced() {
    let cases = include_str!("../access/failures.txt")
        .replace("LEAVER", "newest-level\nsub leaver ON_HR, steps: {c: {READ}}")
        .replace("ON_HR", "triggers: [{webhook: hr}]")
        .replace(
            "READ",
            "do: http.call, with: {connection: x, method: GET, path: /x}",
        )
        .replace("EVENT", "events webhook=hr {}");
    assert!(check(&cases) > 0);
}

#[test]
fn triggered_runs_queue_for_slots_and_locks() {
    let cases = include_str!("../access/queues.txt")
        .replace("ON_HR", "triggers: [{webhook: hr}]")
        .replace(
            "STEPS",
            "steps: {c: {do: http.call, with: {connection: x, method: GET, path: /x}}}",
        )
        .replace("FIVE_HUNDRED", &["{}"; 500].join(" "))
        .replace("EVENT", "events webhook=hr");
    assert!(check(&cases) > 0);
}

#[test]
fn delays_are_computed_or_end_at_a_date() {
    let cases = include_str!("../access/delays.txt").replace("NOTHING", "decide: [{else: {a: 1}}]");
    assert!(check(&cases) > 0);
}

#[test]
fn conditions_and_own_changes_start_runs() {
    let cases = include_str!("../access/changes.txt")
        .replace(
            "STEPS",
            "steps: {c: {do: http.call, with: {connection: x, method: GET, path: /x}}}",
        )
        .replace("AT_ONCE", "steps: {s: {decide: [{else: {a: 1}}]}}");
    assert!(check(&cases) > 0);
}

#[test]
fn incidents_and_the_allow_list_hold() {
    assert!(check(include_str!("../access/incidents.txt")) > 0);
}

/// Lets one person destroy.
const ALONE: &str = "policy {\"approvers\":0} => awaits\nann: approve 1\nben: approve 1";

#[test]
fn silence_needs_approvers() {
    assert!(check(&include_str!("../access/silence.txt").replace("ALONE", ALONE)) > 0);
}

#[test]
fn routine_work_leaves_one_record_and_can_be_deleted() {
    let trace = "newest-level\nnoticing\ngo r a1 steps: {s: {LOOK}}\nfollow r a1\ncustody r/s/a1 f 1,2\nended r/s/a1 succeeded";
    let cases = include_str!("../access/routine.txt")
        .replace(
            "DELETING",
            "ALONE\nnewest-level\npolicy {\"retention\":{\"deletes_routine\":true}}",
        )
        .replace("ALONE", ALONE)
        .replace("TRACE", trace)
        .replace("HOTEL", "198.51.100.7");
    assert!(check(&cases) > 0);
}

#[test]
fn precedents_cover_one_origin_and_grave_ones_need_approvers() {
    let cases = include_str!("../access/precedents.txt")
        .replace("ALONE", ALONE)
        .replace("NOTICING", "newest-level\nnoticing")
        .replace("HOTEL", "198.51.100.7")
        .replace("ELSEWHERE", "203.0.113.9");
    assert!(check(&cases) > 0);
}

#[test]
fn retention_holds_and_deletion_follow_the_policy() {
    let cases = include_str!("../access/retention.txt")
        .replace("ALONE", ALONE)
        .replace("FILE_F", &digest("f").to_string());
    assert!(check(&cases) > 0);
}

#[test]
fn history_moves_to_the_archive_when_nothing_needs_it() {
    let cases = include_str!("../access/archive.txt")
        .replace("ALONE", ALONE)
        .replace("A_WEEK", "wait 611000000")
        .replace("A_DAY", "wait 86400000");
    assert!(check(&cases) > 0);
}

#[test]
fn packs_last_as_long_as_their_lists() {
    let cases = include_str!("../access/packs.txt")
        .replace("ALONE", ALONE)
        .replace("A_WEEK", "wait 611000000");
    assert!(check(&cases) > 0);
}

#[test]
fn only_closed_incidents_make_room() {
    let fitting = engine::limits::INCIDENTS_BYTES_MAX / 2_000_000;
    check(&format!(
        r#"
## full
go r a1 steps: {{s: {{LOOK}}}}
incident-open r k bytes=2000000 count={fitting}
incident-open r more bytes=2000000 => make room with `cordon incident close`
incident-change 2 {{"verdict":"benign"}}
incident-open r more bytes=2000000
incident 2 => there is no incident
verdicts == [p open {fitting} | p benign 1]"#
    ));
}

#[test]
fn signatures_are_gathered_for_hosts_that_demand_them() {
    assert!(check(include_str!("../access/signatures.txt")) > 0);
}

#[test]
fn ways_back_decide_whether_an_incident_is_contained() {
    let cases = include_str!("../access/ways.txt")
        .replace("CONTAINED", "INTRUSION\nexamined key:k\ncarried-out r k\nreports-disabled a1 k\nexamined")
        .replace("INTRUSION", "newest-level\nattach a1 session=7\nincident-create odd a1\ngo r a1 steps: {s: {LOOK}}\ntraced r 1 a1")
        .replace("ACCEPT", r#"{"accept":{"ways":["token"],"reason":"replaced"}}"#);
    assert!(check(&cases) > 0);
}

#[test]
fn measures_last_as_long_as_their_holders_want() {
    let cases = include_str!("../access/measures.txt")
        .replace(
            "\nHELD",
            "\nINTRUSION\ngo r a1 steps: {s: {LOCK}}\nended r/s/0 succeeded\ncarried-out r k",
        )
        .replace(
            "\nAWAY",
            "\nINTRUSION\ndetach a1 session=7\nrex: go r a1 steps: {s: {LOCK}}\ntick 60000\ncarried-out r k",
        )
        .replace(
            "INTRUSION",
            "newest-level\nattach a1 session=7\nincident-create odd a1",
        )
        .replace("UNDONE", "reports-disabled a1 k\nreports-disabled a1\ntick 15000")
        .replace("EVE", "do: account.disable, with: {connection: ad, user: eve}")
        .replace(
            "DEPLOY_KEY",
            "do: github.remove_deploy_key, with: {repository: shop, public_key: ssh-ed25519 AAAA}",
        )
        .replace("UNLOCK", "do: account.enable, targets: hosts, with: {user: k}")
        .replace(
            "BLOCK",
            "do: net.block, targets: hosts, with: {address: 203.0.113.9, ttl: 1h}",
        )
        .replace(
            "LOCK",
            "do: account.disable, targets: hosts, with: {user: k}, timeout: {queue: 1m}",
        );
    assert!(check(&cases) > 0);
}

#[test]
fn stores_take_each_write_once_and_only_from_their_writers() {
    let cases = include_str!("../access/stores.txt")
        .replace(
            "SETUP",
            "newest-level\nstore-create s fields=n:int,tags:list<string>",
        )
        .replace("PUT", "do: store.put, with: {store: s, key: k")
        .replace(
            "BLOCK",
            "do: net.block, with: {connection: edge, address: 203.0.113.9",
        )
        .replace("LONG_TEXT", &"x".repeat(33_000));
    assert!(check(&cases) > 0);
}

#[test]
fn a_stop_halts_everything() {
    assert!(check(include_str!("../access/stop.txt")) > 0);
}

#[test]
fn the_audit_says_who_did_what_where() {
    assert!(check(include_str!("../access/audit.txt")) > 0);
}

/// 40 hosts, so two are 5 %. a0 is critical, a1 and a2 are in Berlin. Alice is admin and responder, ann and ben are
/// approvers, hal and hil hold the gate role `helpdesk`, rex is a responder and vic a viewer.
fn cluster() -> State {
    let mut world = World::with_agents(40);
    for line in [
        "labels a0 criticality critical",
        "labels a1 site berlin",
        "labels a2 Site Berlin",
        "user-grant ann approver new=1",
        "user-grant ben approver new=1",
        "user-grant rex responder new=1",
        "user-grant vic viewer new=1",
        "grant hal helpdesk",
        "grant hil helpdesk",
    ] {
        world.line(line);
    }
    world.state
}

/// Runs all cases of a file, and returns their number.
fn check(cases: &str) -> usize {
    let start = cluster();
    let cases: Vec<&str> = cases.split("\n## ").skip(1).collect();
    let failures: Vec<String> = cases
        .iter()
        .filter_map(|case| check_case(case, &start).err())
        .collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    cases.len()
}

fn check_case(case: &str, start: &State) -> Result<(), String> {
    let (name, lines) = case.split_once('\n').expect("a name and lines");
    let mut world = World::new();
    world.state = start.clone();
    for line in lines
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (exact, contains) = (line.split_once(" == "), line.split_once(" => "));
        let input = contains.or(exact).map_or(line, |(input, _)| input);
        let output = catch_unwind(AssertUnwindSafe(|| carry_out(&mut world, input)))
            .map_err(|_| format!("{name}\n  {line}\n  panicked"))?;
        let holds = match (contains, exact) {
            (Some((_, text)), _) => output.contains(text),
            (_, Some((_, text))) => output.trim() == text,
            _ => !output.contains("refused") && !output.contains("not taken"),
        };
        if !holds {
            return Err(format!("{name}\n  {line}\n  gave: {output}"));
        }
    }
    Ok(())
}

fn carry_out(world: &mut World, line: &str) -> String {
    let (person, line) = line
        .split_once(": ")
        .filter(|(person, _)| !person.contains(' '))
        .unwrap_or(("alice", line));
    let line = ABBREVIATIONS
        .iter()
        .fold(line.to_owned(), |line, (short, long)| line.replace(short, long));
    let words: Vec<&str> = line.split(' ').collect();
    if let Some(seen) = look(world, person, &words) {
        return if seen.is_empty() { "none".to_owned() } else { seen };
    }
    let lines = match words.as_slice() {
        ["empty-cluster"] => {
            *world = World::new();
            Vec::new()
        }
        ["without-roles"] => {
            *world = World::with_agents(40);
            Vec::new()
        }
        ["restart"] => {
            world.state = State::decode(&world.state.encode()).expect("its own snapshot");
            Vec::new()
        }
        // Time passes, and the leader has not said so yet.
        ["wait", ms] => {
            world.now += ms.parse::<u64>().expect("ms");
            Vec::new()
        }
        ["demands", host, count] => {
            world.report_demand(host, count.parse().expect("a number"));
            Vec::new()
        }
        ["newest-level"] => {
            let to = engine::level::FEATURE_LEVEL;
            world.apply(Actor::Leader, Command::RaiseLevel { to });
            Vec::new()
        }
        ["hook", change] => {
            world.use_hook(person, change);
            vec!["tick 1".to_owned()]
        }
        ["reports-disabled", host, accounts @ ..] => {
            report_disabled(world, host, accounts);
            Vec::new()
        }
        ["reports-isolation", host, runs @ ..] => {
            report_isolation(world, host, runs);
            Vec::new()
        }
        [verb @ ("go" | "glass"), run, hosts, body @ ..] => vec![
            format!(
                "| {{playbook: p, version: 1, targets: {{hosts: {{hosts: [{hosts}]}}}}, {}}}",
                body.join(" ")
            ),
            "yaml p".to_owned(),
            format!(
                "start {run} p{}",
                if *verb == "glass" { " glass=night" } else { "" }
            ),
        ],
        ["sub", name, body @ ..] => vec![
            format!("| {{playbook: {name}, version: 1, {}}}", body.join(" ")),
            "publish".to_owned(),
        ],
        _ => vec![line],
    };
    world.out.clear();
    world.act_as(person);
    lines.iter().for_each(|line| world.line(line));
    joined(world.out.lines().filter(|line| !line.starts_with("> ")), "\n")
}

/// None: the line is not one that only looks.
fn look(world: &World, person: &str, words: &[&str]) -> Option<String> {
    let (state, view) = (&world.state, world.state.view_of(person));
    let run = |name: &str| state.run(&RunId(uuid(name))).expect("a run");
    Some(match *words {
        // The hosts that were ever handed more than `collect`; `-` for a call.
        ["changed"] => {
            let tasks = state.runs_newest_first().flat_map(|run| {
                let steps = (0..run.steps.len() as u16).filter(|&step| run.kind(step).0 == "do");
                steps.flat_map(|step| run.tasks(step, 0))
            });
            let handed = tasks.filter(|task| task.impact > Impact::Collect && task.task.token > 0);
            joined(
                handed
                    .map(|task| task.agent.map_or("-", |host| host.as_str()))
                    .collect::<BTreeSet<_>>(),
                " ",
            )
        }
        ["tasks", name, step] => {
            let step = run(name).step_number(step).expect("a step");
            joined(run(name).tasks(step, 0).map(|task| task.status()), " ")
        }
        ["results", name, step] => {
            let step = run(name).step_number(step).expect("a step");
            let result = |task: engine::state::TaskView<'_>| match task.error() {
                Some(error) => format!("{}: {}", error.code, error.message),
                None => task.output().unwrap_or_default().to_owned(),
            };
            joined(run(name).tasks(step, 0).map(result), " ")
        }
        ["unpulled"] => joined(state.stores().unpulled_block_lists(state.now()), " "),
        ["failures"] => joined(
            state
                .open_failures()
                .map(|failure| format!("{} {} {}", failure.playbook, failure.kind.as_str(), failure.count)),
            "; ",
        ),
        ["queues"] => joined(
            state.queues(state.now()).iter().map(|queue| {
                let age_ms = state.now().0 - queue.since.0;
                format!(
                    "{} {} {} {}s",
                    queue.kind.as_str(),
                    queue.name,
                    queue.waiting,
                    age_ms / 1_000
                )
            }),
            "; ",
        ),
        ["active-runs"] => joined(
            BTreeSet::from_iter(state.active_runs().map(|run| crate::world::short(run.id))),
            " ",
        ),
        ["event-of", name] => run(name).event.to_string(),
        ["messages"] => world.announced.len().to_string(),
        ["last-message"] => joined(world.announced.last(), ""),
        ["status", name] => run(name).status_name().to_owned(),
        ["keys-used", name] => joined(state.calls(&run(name).id).iter().map(|call| call.keys_used), " "),
        ["documents", kind] => {
            let all = state.documents(kind.parse().expect("a kind"));
            joined(
                all.map(|one| format!("{}@{} {} {}", one.name, one.version, one.text, one.published_by)),
                "; ",
            )
        }
        ["pruned-report", name, record] => pruned_report(state, run(name), record == "stored"),
        ["active", ref hosts @ ..] => {
            let all = engine::active::active(state, view, engine::active::Filter::default(), state.now());
            let chosen = Vec::from_iter(state.agents().filter(|one| hosts.contains(&one.id.as_str())));
            joined(
                all.map(|(key, _)| key)
                    .filter(|key| hosts.is_empty() || chosen.iter().any(|one| key.is_on(one)))
                    .map(|key| format!("{}:{}", key.kind.as_str(), key.subject)),
                " ",
            )
        }
        ["alarms", host] => state
            .agent(&agent(host))
            .expect("a host")
            .alarms(state.now())
            .join("; "),
        ["platform", host] => state.agent(&agent(host)).expect("a host").platform.clone(),
        ["signers", host] => world.signers(host),
        ["in-flight"] => state.tasks_in_flight().to_string(),
        ["halted"] => joined(state.emergency_stop().map(|stop| stop.runs()), ""),
        ["asks", id] => {
            let asked = state.approval(ApprovalId(id.parse().expect("an id")));
            joined(
                asked.map(|asked| {
                    let text = asked.change.as_ref().map_or(&asked.note, |change| &change.text);
                    let (status, roles) = (asked.status.as_str(), asked.roles.join("|"));
                    format!(
                        "{status} {}/{} {roles} tasks={} {text}",
                        asked.missing(),
                        asked.quorum,
                        asked.tasks()
                    )
                }),
                "",
            )
        }
        // What a plan of the last playbook says about the policy.
        ["forecast"] => {
            let plan = world.drafted("p").expect("a plan");
            let gates = plan.steps.iter().filter_map(|step| step.policy_gate.as_ref());
            joined(
                gates.map(|gate| {
                    format!(
                        "{:?} of {:?} {:?} {}",
                        gate.waits,
                        gate.of,
                        gate.people,
                        joined(&gate.why, "")
                    )
                }),
                "; ",
            )
        }
        ["says", id] => {
            let asked = state.approval(ApprovalId(id.parse().expect("an id")));
            joined(
                asked.map(|asked| engine::explain::request_in_words(state, asked)),
                "",
            )
        }
        // The open requests that people see.
        ["listed"] => {
            let open = state.approvals_newest_first().filter(|one| !one.status.is_end());
            joined(
                open.filter(|one| state.request_standing_for(one).is_none())
                    .map(|one| one.id),
                " ",
            )
        }
        // The hosts of each run of a playbook.
        ["runs-of", playbook] => {
            let runs = state
                .runs_newest_first()
                .filter(|run| run.manifest().playbook == playbook);
            joined(
                runs.map(|run| joined(run.targets.values().flatten(), " "))
                    .collect::<BTreeSet<_>>(),
                "; ",
            )
        }
        ["team-warning"] => joined(state.team_warning(), ""),
        ["reviews"] => joined(state.reviews().map(|review| review.id), " "),
        ["unreviewed", id] => {
            let incident = state.incident_for(None, id.parse().expect("a number"));
            joined(
                report::Overview::of(state, incident.expect("an incident"), None).unreviewed,
                "; ",
            )
        }
        // What a plan of the last playbook says would wait, if the glass is broken.
        ["glass-forecast"] => {
            let plan = world.drafted_with_glass("p", Some("night")).expect("a plan");
            let waits = |step: &&engine::plan::PlannedStep| {
                step.policy_gate.is_some() || step.gate.as_ref().is_some_and(|gate| gate.waits != Some(0))
            };
            let waiting = joined(plan.steps.iter().filter(waits).map(|step| &step.name), " ");
            format!("[{waiting}] {}", joined(plan.warning_texts(), "; "))
        }
        ["labels-of", host] => json!(state.agent(&agent(host)).expect("a host").labels).to_string(),
        ["policy-is"] => json!(state.policy()).to_string(),
        ["usage"] => format!(
            "{} {}",
            state.hosts_changed(state.now()).len(),
            state.hosts_isolated(state.now()).len()
        ),
        ["login-key", person, key] => state.is_login_key(person, &digest(key)).to_string(),
        ["session-of", key] => {
            let session = state.session_with(SessionProof::Key(digest(key)), state.now());
            session.map_or("nobody", |session| &session.person).to_owned()
        }
        ["sessions"] => joined(
            state
                .sessions_for(person, state.now())
                .iter()
                .map(|session| session.id),
            " ",
        ),
        ["program-key", program, key] => state.is_program_key(program, &digest(key)).to_string(),
        ["holders", role] => state.roles().holders(&[(*role).to_owned()], None).join(" "),
        ["people"] => joined(state.people(), " "),
        ["roles"] => joined(state.roles().of(person), " "),
        ["permissions"] => {
            let all = [
                "connect",
                "view",
                "answer",
                "respond",
                "automate",
                "stop",
                "lift",
                "administer",
            ];
            let has = |name: &&str| {
                state
                    .permits(person, serde_json::from_value(json!(name)).expect("a permission"))
                    .is_ok()
            };
            joined(all.into_iter().filter(has), " ")
        }
        ["sees", name] => view.has_run(run(name)).to_string(),
        ["sees-playbooks"] => {
            let seen = state.runs_newest_first().filter(|run| view.has_run(run));
            joined(seen.map(|run| &run.manifest().playbook), " ")
        }
        ["has-device", name] => view.has_device(name).to_string(),
        ["denied-connections"] => joined(view.denied_connections().keys(), " "),
        ["assets"] => joined(
            Asset::ALL.map(|asset| state.assets_changed(asset, state.now())),
            " ",
        ),
        ["calls-open"] => {
            let calls = state.runs_newest_first().map(|run| state.calls(&run.id).len());
            calls.sum::<usize>().to_string()
        }
        // How many steps would take a login that this host sent; `-` for any other sender.
        ["heard-from", host] => {
            let events = [read(r#"{"class_uid": 3002}"#, None).expect("an event")];
            let sender = (host != "-").then(|| agent(host));
            let listeners = Listeners::to(state, &events, sender.as_ref());
            let asked = listeners.ask(&events, |_| Ok::<_, ()>(())).expect("no limit");
            asked.drop_duplicates(state, state.now()).matched[0]
                .waits
                .to_string()
        }
        ["denylist"] => joined(state.revocations().iter().map(|entry| &entry.revocation.id), " "),
        ["is-revoked", party, id, key, serial, issued] => {
            let party: Party = serde_json::from_value(json!(party)).expect("a party");
            let certificate = Certificate {
                party,
                id: id.into(),
                key: digest(key),
                serial: serial.into(),
                issued_at_ms: issued.parse().expect("ms"),
                expires_at_ms: None,
            };
            state.is_revoked(&certificate).to_string()
        }
        ["audit", filters] => audit(state, person, &serde_json::from_str(filters).expect("JSON")),
        ["recorded", verb] => {
            let newest = state
                .audit_before(u64::MAX, None)
                .find(|record| record.verb == verb);
            joined(
                newest.map(|record| format!("{} {}", record.subject, record.detail)),
                "",
            )
        }
        _ => return None,
    })
}

/// The report of a run's incident, once the state has lost the run's tasks, approvals and audit records.
fn pruned_report(state: &State, run: &engine::state::Run, is_stored: bool) -> String {
    let stored = json!(RunRecord::fullest(
        state,
        run,
        &report::Interventions::of(state, &[run.id]),
        Ok(None)
    ))
    .to_string();
    let stored =
        serde_json::from_str(if is_stored { &stored } else { "" }).map_err(|error| error.to_string());
    let mut pruned = run.clone();
    pruned.trimmed = true;
    for step in 0..pruned.steps.len() {
        pruned.steps[step].tasks.clear();
    }
    let mut report = Report::new(
        state,
        state.incidents().of_run(run.id).next().expect("an incident"),
        None,
    );
    report.add_run(&RunRecord::fullest(
        &State::default(),
        &pruned,
        &report::Interventions::default(),
        stored,
    ));
    report.finish().render(Format::Markdown, &[])
}

fn audit(state: &State, reader: &str, filters: &Value) -> String {
    let text = |name: &str| filters[name].as_str();
    let search = Search {
        reader: reader.to_owned(),
        run: text("run").map(|name| RunId(uuid(name))),
        person: text("person").map(str::to_owned),
        host: text("host").map(agent),
        action: text("action").map(str::to_owned),
        since: filters["since"].as_u64().map(Timestamp),
        until: filters["until"].as_u64().map(Timestamp),
    };
    let found = state.audit_after(0, usize::MAX).filter_map(|record| {
        let summary = search.find(state, record)?;
        let words = [summary.person, Some(&record.verb), summary.action]
            .into_iter()
            .flatten();
        Some(joined(
            words.chain(summary.hosts.iter().map(|host| host.as_str())),
            " ",
        ))
    });
    joined(found, "; ")
}

/// The host's agent says that it is isolated for an hour, for these runs.
fn report_isolation(world: &mut World, host: &str, runs: &[&str]) {
    let isolation = ReportedIsolation {
        left_ms: 3_600_000,
        allowed: Vec::new(),
        runs: runs.iter().map(|run| RunId(uuid(run)).to_string()).collect(),
    };
    let status = HostStatus {
        isolation: Some(isolation),
        ..HostStatus::default()
    };
    report_status(world, host, status);
}

fn report_disabled(world: &mut World, host: &str, accounts: &[&str]) {
    let measures = accounts
        .iter()
        .map(|account| json!({"kind": "account", "subject": account, "runs": [], "is_in_force": true}));
    let status = HostStatus {
        measures: serde_json::from_value(json!({"measures": Vec::from_iter(measures), "left_out": 0}))
            .expect("measures"),
        ..HostStatus::default()
    };
    report_status(world, host, status);
}

fn report_status(world: &mut World, host: &str, status: HostStatus) {
    let command = Command::Sessions {
        node: NodeId(1),
        opened: Vec::new(),
        closed: Vec::new(),
        facts: Vec::new(),
        statuses: vec![(agent(host), status)],
    };
    world.apply(Actor::Node(NodeId(1)), command);
}

fn joined(all: impl IntoIterator<Item = impl ToString>, between: &str) -> String {
    all.into_iter()
        .map(|one| one.to_string())
        .collect::<Vec<_>>()
        .join(between)
}
