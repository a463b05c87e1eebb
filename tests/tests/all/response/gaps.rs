//! A playbook's verdict and the exit codes agree about gaps.

use crate::harness::{Cordon, on_loopback};
use crate::support::desk::Desk;

#[test]
fn exit_codes_follow_the_verdict_of_a_sweep() {
    on_loopback(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let agent = cordon.agent(&mut world, "web", "").await?;
        std::fs::write(agent.disk_outside.join("file"), [0; 2048])?;
        let (root, hash) = (agent.disk.display(), "a".repeat(64));
        let sweep =
            format!("run start library:ioc-sweep --confirm --watch --strict -i hosts=web -i sha256={hash}");
        for (input, verdict, code) in [
            ("size_max=1MiB", "not_found", 0),
            ("size_max=1KiB", "incomplete", 10),
            (&format!("roots={root}/mistyped"), "incomplete", 10),
        ] {
            desk.check(&format!("{sweep} -i roots={root} -i {input}"), code, verdict);
            desk.check("results last", code, verdict);
            desk.check("run watch last", 0, verdict);
        }
        Ok(())
    });
}
