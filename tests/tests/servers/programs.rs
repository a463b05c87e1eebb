//! Custom actions that run a program of a host.

use serde_json::json;

use crate::harness::Cordon;
use crate::support::{desk::Desk, in_real_world};

const TOOLS: &str = r#"
integration: tools
summary: Programs of the tools' host
actions:
  tool.identity:
    summary: Says who runs it.
    impact: observe
    program: {command: [/usr/bin/id], hosts: [tools-1]}
  tool.echo:
    summary: Prints its arguments.
    impact: observe
    parameters: {words: {type: list<string>}}
    program: {command: [/usr/bin/printf, "<%s>", "${with.words}"], hosts: [tools-1]}
  tool.copy:
    summary: Returns its input.
    impact: observe
    parameters: {count: {type: json}, other: {type: int, default: 1}}
    returns: {count: {type: int}}
    program: {command: [/usr/bin/cat], hosts: [tools-1]}
  tool.sleep:
    summary: Never ends.
    impact: observe
    timeout: 1s
    program: {command: [/usr/bin/sleep, infinity], hosts: [tools-1]}
  tool.unlisted:
    summary: The host does not allow it.
    impact: observe
    program: {command: [/usr/bin/id, -u], hosts: [tools-1]}
"#;

const POLICY: &str = r#"[policy]
programs = [
  {command = ["/usr/bin/id"], user = "nobody", impact = "observe"},
  {command = ["/usr/bin/printf", "<%s>", "${with.words}"], user = "nobody", impact = "observe"},
  {command = ["/usr/bin/cat"], user = "nobody", impact = "observe"},
  {command = ["/usr/bin/sleep", "infinity"], user = "nobody", impact = "observe"},
]
"#;

#[test]
fn program_runs_without_root_or_shell_and_with_typed_values_where_its_host_allows_it() {
    in_real_world(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let cordon = Cordon {
            operator: cluster.operator()?,
            cluster,
        };
        let _host = cordon.agent(&mut world, "tools-1", POLICY).await?;
        desk.ok("policy sign cluster --approvers 0 --reason alone");
        desk.ok("policy apply policy-change.pem");
        std::fs::write(desk.folder().join("tools.yaml"), TOOLS)?;
        desk.ok("integration test tools.yaml");
        desk.ok("integration publish tools.yaml");
        // With approvers in force, what only observes still needs none.
        desk.ok("policy sign cluster --approvers 1 --reason team");
        desk.ok("policy apply policy-change.pem");

        desk.check("do tool.identity", 0, "gid=65534(nogroup) groups=65534(nogroup)");
        desk.check("do tool.echo -- words=$(id);x words=*", 0, "<$(id);x><*>");
        desk.check("do tool.echo -- words=--help", 1, "would take it for an option");
        desk.check("do tool.unlisted", 1, "[[policy.programs]]");
        desk.check("do tool.copy -- count=many", 1, "bad_output");
        desk.check("do tool.sleep", 1, "(timeout)");
        let playbook = "{playbook: p, version: 1, steps: {copy: {do: tool.copy, with: {count: 6}}}, \
            outputs: {count: '${steps.copy.ok[0].output.count + 1}'}}";
        assert_eq!(
            cordon.playbook(playbook, json!({})).await?.run.outputs_json,
            r#"{"count":7}"#
        );
        Ok(())
    });
}
