//! Local accounts and their sessions.

use serde_json::json;

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

const SHADOW: &str = "grep -E '^(alice|bob):' /etc/shadow | cut -d: -f1,2,8";

#[test]
fn a_disabled_account_takes_no_login_and_returns_to_its_earlier_state() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "[policy]\nprotected_users = [\"daemon\"]\n").await?;
        let (alice, bob) = (json!({"user": "alice"}), json!({"user": "bob"}));
        host.shell("usermod -e 2099-01-01 alice; by_key true").await?;
        let before = host.shell(SHADOW).await?;
        let first = host.run("account.disable", alice.clone()).await?;
        let second = host.run("account.disable", alice).await?;
        assert_eq!(first.output("act")?["was_disabled"], false);
        assert_eq!(
            host.roll_back(&first).await?["disabled_by"],
            json!([second.run.id])
        );
        host.shell("! by_key true && ! by_password alice true && by_password bob true")
            .await?;
        assert_eq!(host.roll_back(&second).await?["enabled"], true);
        assert_eq!(host.shell(SHADOW).await?, before);
        host.shell("by_key true && by_password alice true").await?;

        for earlier in ["usermod -L bob", "usermod -p '' bob", "usermod -p '*' bob"] {
            let before = host.shell(&format!("{earlier}; {SHADOW}")).await?;
            host.output("account.disable", bob.clone()).await?;
            host.output("account.enable", bob.clone()).await?;
            assert_eq!(host.shell(SHADOW).await?, before, "{earlier}");
        }
        host.shell("usermod -e 2001-01-01 bob").await?;
        let needless = host.run("account.disable", bob.clone()).await?;
        assert_eq!(host.roll_back(&needless).await?["enabled"], false);
        host.fails("account.enable", bob, "disabled_locally").await?;
        host.shell("useradd -l -M -o -u $(id -u daemon) twin").await?;
        host.fails("identity.revoke_sessions", json!({"user": "twin"}), "protected")
            .await?;
        for (user, code) in [
            ("root", "protected"),
            ("daemon", "protected"),
            ("--help", "not_found"),
        ] {
            host.fails("account.disable", json!({"user": user}), code).await?;
        }
        Ok(())
    });
}

#[test]
fn a_locked_password_leaves_keys_working_and_a_new_password_alone() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        let only_password = |user: &str| json!({"user": user, "only": "password"});
        let before = host.shell(SHADOW).await?;
        for user in ["alice", "root"] {
            let lock = host.run("account.disable", only_password(user)).await?;
            host.shell(&format!("grep -q '^{user}:!' /etc/shadow && by_key true"))
                .await?;
            host.roll_back(&lock).await?;
            assert_eq!(host.shell(SHADOW).await?, before);
        }
        let lock = host.run("account.disable", only_password("alice")).await?;
        host.shell("! by_password alice true && by_password bob true")
            .await?;
        let renewed = host
            .shell(&format!("echo alice:another | chpasswd; {SHADOW}"))
            .await?;
        host.roll_back(&lock).await?;
        assert_eq!(host.shell(SHADOW).await?, renewed);
        Ok(())
    });
}

#[test]
fn sessions_end_with_their_detached_processes_with_and_without_logind() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        let machine = &host.agent.machine;
        machine
            .spawn("bob", host.script("by_password bob 'touch in; sleep 600'"))
            .await?;
        for name in ["without-logind", "with-logind"] {
            if name == "with-logind" {
                // Without systemd as init, logind opens no sessions, but it tracks a lingering user.
                let logind = "mount -t tmpfs tmpfs /var/lib/systemd; mkdir -p /var/lib/systemd/linger /run/dbus /run/systemd/system
                    touch /var/lib/systemd/linger/alice; dbus-daemon --system --fork
                    exec unshare --ipc /lib/systemd/systemd-logind";
                machine.spawn("logind", host.script(logind)).await?;
                eventually("logind", async || host.shell("loginctl show-user alice").await).await?;
            }
            let login = "by_key 'trap \"\" TERM HUP; setsid -f sleep 600; touch in; sleep 600'";
            machine.spawn(name, host.script(login)).await?;
            eventually("the logins", async || {
                host.shell("test -e /home/bob/in; rm /home/alice/in").await
            })
            .await?;
            let output = host
                .output("identity.revoke_sessions", json!({"user": "alice"}))
                .await?;
            assert_eq!(output["revoked"], 1, "{output}");
            machine.wait(name).await?;
            host.shell("ps -u bob; ! ps -u alice -o state= | grep -v Z")
                .await?;
        }
        host.shell("! grep -s STOPPING=no /run/systemd/users/4001")
            .await?;
        for user in ["4002", "+4002", "nobody-at-all", "--help"] {
            host.fails("identity.revoke_sessions", json!({"user": user}), "not_found")
                .await?;
        }
        Ok(())
    });
}
