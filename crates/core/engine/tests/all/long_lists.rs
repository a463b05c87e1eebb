//! Expressions read lists that agents stored as evidence.

mod fleet;

use engine::limits::{HOST_LISTS_BYTES_MAX, LEADER_LISTS_BYTES_MAX};
use fleet::{Fleet, SHOWN, files};
use serde_json::{Value, json};

const COUNT: &str = "
outputs:
  files: '${steps.find.ok.map(i, size(i.output.matches))}'
  cut: '${steps.find.ok.map(i, i.output.truncated)}'";

const CONTAIN: &str = "
  isolate:
    needs: [find]
    targets: hosts
    when: steps.find.here.status == 'succeeded' && target.id.matches('^a')
    do: host.isolate
    with: {mode: network, ttl: 1h}
  hash:
    needs: [find]
    targets: hosts
    when: size(steps.find.here.output.matches) > 100
    do: file.hash
    with: {paths: ['${steps.find.here.output.matches[499].path}']}";

#[test]
fn a_new_leader_loads_the_lists_again() {
    let mut fleet = Fleet::start(2, COUNT);
    fleet.find("r/find/a0", 10_000);
    fleet.find("r/find/a1", 500);
    fleet.load_last();
    assert!(!fleet.run().status.is_end());
    fleet.world.line("leader on");
    assert_eq!(fleet.world.loads.len(), 2);
    fleet.load_all();
    assert_eq!(
        *fleet.outputs(),
        json!({"files": [10_000, 500], "cut": [false, false]})
    );
    fleet.check_log();
}

#[test]
fn a_list_that_nothing_reads_is_not_loaded() {
    let mut fleet = Fleet::start(1, "\noutputs: {all: '${steps.find.ok.map(i, i.output)}'}");
    fleet.find("r/find/a0", 500);
    assert!(fleet.world.loads.is_empty());
    assert_eq!(fleet.outputs()["all"][0]["truncated"], true);
}

#[test]
fn only_the_readers_of_a_list_wait_for_it() {
    let mut fleet = Fleet::start(2, CONTAIN);
    fleet.find("r/find/a0", 500);
    fleet.find("r/find/a1", 600);
    assert_eq!(fleet.hosts("isolate"), ["a0", "a1"]);
    assert!(fleet.hosts("hash").is_empty());
    fleet.load_last();
    assert_eq!(fleet.hosts("hash"), ["a1"]);
    fleet.load_last();
    assert_eq!(fleet.hosts("hash"), ["a1", "a0"]);
    assert!(format!("{:?}", fleet.run().steps[2]).contains("/499.locked"));
    fleet.check_log();
}

#[test]
fn each_task_is_judged_when_its_own_list_is_loaded() {
    let mut fleet = Fleet::start(2, "\n    expect: '!output.truncated'");
    fleet.find("r/find/a0", 500);
    fleet.find("r/find/a1", 600);
    fleet.load_last();
    assert_eq!(fleet.run().steps[0].counts.succeeded, 1);
    fleet.fail_last();
    assert_eq!(fleet.run().status_name(), "failed");
    fleet.check_log();
}

#[test]
fn an_unavailable_list_fails_its_reader_until_a_retry() {
    let rest = "
  count: {needs: [find], decide: [{else: {files: '${size(steps.find.ok[0].output.matches)}'}}]}
outputs: {files: '${steps.count.output.files}'}";
    let mut fleet = Fleet::start(1, rest);
    fleet.find("r/find/a0", 500);
    assert!(
        fleet.why().contains("long lists that it reads are loaded"),
        "{}",
        fleet.why()
    );
    fleet.fail_last();
    assert_eq!(fleet.run().status_name(), "failed");
    assert!(
        fleet.why().contains("no coordinator delivered"),
        "{}",
        fleet.why()
    );
    fleet.world.line("retry r count");
    fleet.load_all();
    assert_eq!(fleet.outputs()["files"], 500, "{}", fleet.world.out);
    fleet.check_log();
}

#[test]
fn a_doubtful_list_never_passes_for_whole() {
    let mut fleet = Fleet::start(7, COUNT);
    let mut store = |host: usize, entries: &[Value]| fleet.store(&format!("r/find/a{host}"), entries, None);
    let good = store(0, &files(500));
    let of_another_task = good.clone();
    let against_the_schema = store(2, &[files(5), vec![json!({"path": 7})]].concat());
    let too_many = store(3, &files(10_001));
    let mut miscounted = store(4, &files(500));
    miscounted["entries"] = json!(600);
    let mut incomplete = store(5, &files(500));
    incomplete["truncated"] = json!(true);
    let mut of_an_older_agent = store(6, &files(500));
    of_an_older_agent
        .as_object_mut()
        .expect("an object")
        .remove("truncated");
    let lists = [
        good,
        of_another_task,
        against_the_schema,
        too_many,
        miscounted,
        incomplete,
        of_an_older_agent,
    ];
    for (host, list) in lists.iter().enumerate() {
        fleet.report(&format!("r/find/a{host}"), list);
    }
    fleet.load_all();
    assert_eq!(
        fleet.outputs()["files"],
        json!([500, SHOWN, SHOWN, SHOWN, SHOWN, 500, 500])
    );
    assert_eq!(
        fleet.outputs()["cut"],
        json!([false, true, true, true, true, true, true])
    );
    assert!(fleet.world.out.contains("does not fit the output schema"));
    fleet.check_log();
}

#[test]
fn lists_beyond_the_limits_stay_cut_and_runs_take_turns() {
    let mut fleet = Fleet::start(6, COUNT);
    fleet.world.line("run s p");
    fleet.world.line("run t p");
    for run in ["t", "s", "r"] {
        for host in 0..6 {
            let task = format!("{run}/find/a{host}");
            let list = fleet.store(
                &task,
                &files(9),
                Some(HOST_LISTS_BYTES_MAX + u64::from(host == 0)),
            );
            fleet.report(&task, &list);
        }
    }
    let asked: u64 = fleet.world.loads.iter().map(|list| list.size_bytes).sum();
    assert_eq!(asked, LEADER_LISTS_BYTES_MAX);
    fleet.load_all();
    assert_eq!(fleet.world.state.runs_active(), 0);
    assert_eq!(fleet.outputs()["files"], json!([SHOWN, 9, 9, 9, 9, SHOWN]));
    assert_eq!(
        fleet.outputs()["cut"],
        json!([true, false, false, false, false, true])
    );
    let expected = "2 list(s), the first from a0, because the long lists of one host";
    assert!(fleet.why().contains(expected), "{}", fleet.why());
}

#[test]
fn items_gates_and_undo_steps_read_whole_lists() {
    let rest = "
    compensate: {do: file.hash, with: {paths: ['/undo/${size(output.matches)}']}}
  each:
    needs: [find]
    targets: hosts
    foreach: {in: 'steps.find.ok.filter(i, size(i.output.matches) > 100)', as: hit, host: hit.target.id}
    do: file.hash
    with: {paths: ['/each/${size(hit.output.matches)}']}
    gate: {when: 'size(hit.output.matches) > 550', approve: {roles: [approver], quorum: 1, expires: 1h}}";
    let mut fleet = Fleet::start(2, rest);
    fleet.find("r/find/a0", 500);
    fleet.find("r/find/a1", 600);
    fleet.load_all();
    let each = &fleet.run().steps[1];
    assert_eq!(
        each.tasks[0].parameters.as_deref(),
        Some(r#"{"paths":["/each/500"]}"#)
    );
    assert_eq!((each.counts.gated, each.gate_problem.as_str()), (1, ""));
    fleet.world.line("ended r/each/0 succeeded");
    fleet.world.line("leader on");
    fleet.world.line("cancel-rollback r");
    fleet.load_all();
    assert_eq!(
        fleet.run().steps[2].tasks[1].parameters.as_deref(),
        Some(r#"{"paths":["/undo/600"]}"#)
    );
    fleet.check_log();
}

#[test]
fn the_list_of_processes_within_a_scan_is_read() {
    let rest = "
  scan: {targets: hosts, do: scan.yara, with: {rules: 'rule r {condition: true}', roots: [/srv]}}
outputs: {n: '${steps.scan.ok.map(i, has(i.output.processes) && !i.output.truncated ? size(i.output.processes.matches) : 0)}'}";
    let mut fleet = Fleet::start(1, rest);
    fleet.find("r/find/a0", 3);
    let found = json!({"pid": 9, "start_ticks": 1, "name": "x", "exe": "/x", "rule": "r", "namespace": "n", "tags": [], "strings": []});
    let list = fleet.store("r/scan/a0", &vec![found; 400], None);
    let processes = json!({"matches": [], "scanned": 1, "skipped": [], "whole_list": list});
    let output =
        json!({"matches": [], "scanned": 1, "skipped": [], "truncated": true, "processes": processes});
    fleet.world.line(&format!("ended r/scan/a0 succeeded {output}"));
    fleet.load_all();
    assert_eq!(fleet.outputs()["n"], json!([400]));
}

#[test]
fn values_too_large_for_the_log_are_refused_by_the_name_of_the_limit() {
    let list = "steps.find.ok[0].output.matches";
    let step = |body: String| format!("\n  next: {{needs: [find], {body}}}");
    let collect = "targets: hosts, do: file.collect, with: {max_bytes: 1MiB, paths: '${steps.find.here.output.matches.map(m, m.path + m.path + m.path + m.path + m.path)}'}";
    let notify = "notify: {to: ['log:soc'], text: found}";
    for (rest, limit) in [
        (
            step(format!("decide: [{{else: {{all: '${{{list}}}'}}}}]")),
            "the output of a step",
        ),
        (
            step(format!("foreach: {{in: '[{list}]', as: all}}, {notify}")),
            "the item of a foreach",
        ),
        (step(collect.to_owned()), "the parameters of a task"),
    ] {
        let mut fleet = Fleet::start(1, &rest);
        fleet.find("r/find/a0", 10_000);
        fleet.load_all();
        let reason = &fleet.run().reason;
        assert_eq!(fleet.run().status_name(), "failed", "{limit}");
        assert!(reason.contains(limit) && reason.contains("take("), "{reason}");
        fleet.check_log();
    }
}

#[test]
fn a_whole_list_is_the_parameter_of_the_next_step() {
    let rest = "
  hash: {needs: [find], targets: hosts, do: file.hash, with: {paths: '${steps.find.here.output.matches.map(m, m.path + m.path + m.path)}'}}";
    let mut fleet = Fleet::start(1, rest);
    fleet.find("r/find/a0", 10_000);
    fleet.load_all();
    let text = fleet.run().steps[1].tasks[0].parameters.as_deref();
    let text = text.unwrap_or_else(|| panic!("{}", fleet.why()));
    let parameters: serde_json::Value = serde_json::from_str(text).expect("JSON");
    assert_eq!(parameters["paths"].as_array().map(Vec::len), Some(10_000));
    assert!(text.len() > 1 << 20);
}

#[test]
fn large_parameters_of_a_step_have_a_common_limit() {
    let rest = format!(
        "
  post:
    needs: [find]
    foreach: {{in: '{:?}', as: n}}
    do: http.call
    with: {{connection: c, method: GET, path: '/${{n}}', json: '${{steps.find.ok[0].output.matches.take(1000).map(m, \"{}\")}}'}}",
        Vec::from_iter(0..20),
        "x".repeat(3_900)
    );
    let mut fleet = Fleet::start(1, &rest);
    fleet.find("r/find/a0", 1_000);
    fleet.load_all();
    assert!(
        fleet.why().contains("the parameters of a step"),
        "{}",
        fleet.why()
    );
}

#[test]
fn usual_expressions_over_ten_thousand_entries_fit_the_budget() {
    let rest = r#"
outputs:
  paths: '${steps.find.ok.map(i, size(i.output.matches.filter(m, m.path.matches("[.]locked$")).map(m, m.path).distinct().sort()))}'
  sizes: '${steps.find.ok.map(i, size(i.output.matches.map(m, m.size_bytes).distinct()))}'
  taken: '${steps.find.ok.map(i, size(i.output.matches.take(1000, 250000)))}'"#;
    let mut fleet = Fleet::start(1, rest);
    fleet.find("r/find/a0", 10_000);
    fleet.load_all();
    let expected = json!({"paths": [10_000], "sizes": [10_000], "taken": [1000]});
    assert_eq!(*fleet.outputs(), expected, "{}", fleet.run().reason);
}

#[test]
fn the_library_acts_on_a_host_with_thousands_of_processes() {
    let text = include_str!("../../../../../library/playbooks/suspicious-process.yaml");
    let inputs = json!({"hosts": ["a0"], "exe": "/tmp/**", "kill_unkept": true});
    let mut fleet = Fleet::start_playbook(1, text, &inputs);
    let process = |pid| json!({"pid": pid, "ppid": 1, "name": "x", "exe": "/tmp/x", "cmdline": [], "uid": 0, "start_ticks": 1, "started_at_ms": 1});
    let processes: Vec<_> = (2..5_000).map(process).collect();
    let list = fleet.store("r/list_processes/a0", &processes, None);
    let output = json!({"processes": [], "truncated": true, "whole_list": list});
    fleet
        .world
        .line(&format!("ended r/list_processes/a0 succeeded {output}"));
    fleet.load_all();
    fleet.world.line("ended r/evidence/a0 failed");
    for (step, count) in [("evidence", 1_000), ("kill", 256)] {
        let step = fleet.world.key(&format!("r/{step}/a0")).task.step;
        let parameters = fleet.run().steps[usize::from(step)].tasks[0]
            .parameters
            .as_deref();
        assert_eq!(parameters.expect("parameters").matches("pid").count(), count);
    }
}

#[test]
fn computed_keys_read_whole_lists() {
    for list in [
        "steps.find.ok[0].output[inputs.list]",
        "steps.find[inputs.tasks][0].output.matches",
    ] {
        let inputs = "inputs: {list: {type: string, default: matches}, tasks: {type: string, default: ok}}";
        let mut fleet = Fleet::start(1, &format!("\n{inputs}\noutputs: {{n: '${{size({list})}}'}}"));
        fleet.find("r/find/a0", 500);
        fleet.load_all();
        assert_eq!(fleet.outputs()["n"], 500, "{list}");
    }
}

const ALL_FILES: &str = "\n  all: '${steps.find.ok.map(i, i.output.matches).flatten()}'";

#[test]
fn outputs_that_outgrow_the_log_are_cut_and_say_so() {
    // With four hosts, the list is also too large for the result of an expression.
    for hosts in [1, 4] {
        let mut fleet = Fleet::start(hosts, &format!("{COUNT}{ALL_FILES}"));
        (0..hosts).for_each(|host| fleet.find(&format!("r/find/a{host}"), 10_000));
        fleet.load_all();
        assert_eq!(fleet.run().status_name(), "succeeded");
        let expected = json!({
            "_truncated": ["all", "cut"], "all": vec![files(SHOWN); hosts].concat(),
            "cut": vec![true; hosts], "files": vec![10_000; hosts],
        });
        assert_eq!(*fleet.outputs(), expected);
        assert!(fleet.why().contains("start of long lists: all, cut"));
        fleet.check_log();
    }
}

#[test]
fn outputs_that_cannot_be_cut_fail_the_run() {
    let list = "steps.find.ok[0].output.matches";
    let mut fleet = Fleet::start(1, &format!("\noutputs: {{all: '${{[{list}, {list}[999]]}}'}}"));
    fleet.find("r/find/a0", 10_000);
    fleet.load_all();
    assert_eq!(fleet.run().status_name(), "failed");
    assert!(fleet.run().reason.contains("the outputs of a run"));
}

#[test]
fn a_parent_reads_large_outputs_of_a_child_whole_or_fails() {
    for (count, task, output, expected) in [
        (3_000, "steps.k", "all", Some(3_000)),
        (3_000, "steps.k.ok[0]", "all", Some(3_000)),
        (3_000, "steps.copy.output.task", "all", None),
        (10_000, "steps.k", "all", None),
        (10_000, "steps.k.ok[0]", "all", None),
        (10_000, "steps.k", "files", Some(1)),
    ] {
        let parent = format!(
            "playbook: p\nversion: 1\nsteps:\n  k: {{playbook: {{name: child}}}}\n  \
             copy: {{needs: [k], decide: [{{else: {{task: '${{steps.k.ok[0]}}'}}}}]}}\n\
             outputs: {{n: '${{has({task}.output.{output}) ? size({task}.output.{output}) : 0}}'}}"
        );
        let mut fleet = Fleet::start_parent(&parent, &format!("{COUNT}{ALL_FILES}"));
        fleet.find("c1/find/a0", count);
        fleet.load_all();
        assert_eq!(fleet.outputs()["n"], json!(expected), "{parent}");
        assert_eq!(
            fleet.run().reason.contains("output_too_large"),
            expected.is_none()
        );
    }
}

#[test]
fn the_preview_of_a_rollback_leaves_out_parameters_from_a_long_list() {
    let mut fleet = Fleet::start(
        1,
        "\n    compensate: {do: file.hash, with: {paths: ['${output.matches[499].path}']}}",
    );
    fleet.find("r/find/a0", 500);
    let plan = engine::planner::undo_plan(&fleet.world.state, fleet.run());
    assert_eq!(plan[0].tasks[0].parameters, Ok(String::new()));
}

#[test]
fn the_library_names_hosts_with_more_paths_than_it_collects() {
    let text = include_str!("../../../../../library/playbooks/ioc-sweep.yaml");
    let inputs =
        json!({"hosts": ["a0", "a1"], "sha256": ["ab".repeat(32)], "roots": ["/srv"], "collect": true});
    let mut fleet = Fleet::start_playbook(2, text, &inputs);
    for (host, width) in [("a0", 10), ("a1", 3_000)] {
        let mut found = files(100);
        for (number, file) in found.iter_mut().enumerate() {
            file["path"] = json!(format!("/{number:0width$}"));
        }
        let list = fleet.store(&format!("r/hashes/{host}"), &found, None);
        fleet.report(&format!("r/hashes/{host}"), &list);
        fleet.load_all();
    }
    let output = json!({"files": [], "skipped": [], "total_bytes": 0, "truncated": false});
    for host in ["a0", "a1"] {
        fleet
            .world
            .line(&format!("ended r/evidence/{host} succeeded {output}"));
        let checked = json!({"findings": [], "rows": 0, "gaps": [], "truncated": false});
        fleet
            .world
            .line(&format!("ended r/check/{host} succeeded {checked}"));
    }
    fleet.world.line("called r/log_summary/0 succeeded {}");
    assert_eq!(fleet.outputs()["collected_in_part"], json!(["a1"]));
}

#[test]
fn coverage_is_complete_only_if_expressions_see_the_whole_list() {
    let mut fleet = Fleet::start(
        2,
        "\noutputs: {all: '${steps.find.ok.map(i, i.coverage.complete)}'}",
    );
    fleet.find("r/find/a0", 500);
    let mut miscounted = fleet.store("r/find/a1", &files(500), None);
    miscounted["entries"] = json!(600);
    fleet.report("r/find/a1", &miscounted);
    fleet.load_all();
    assert_eq!(fleet.outputs()["all"], json!([true, false]));
    fleet.check_log();
}
