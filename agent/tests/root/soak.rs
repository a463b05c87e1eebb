//! Kills of its agent, firewall reloads and reboots of an isolated host: no packet leaves it, and it is never stranded.
//!
//! A short run by default; `CORDON_SOAK=500,200,50` says how many kills, firewall reloads and reboots there are.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};

use crate::needs::{Test, require, tests};
use crate::network::frames::Frames;
use crate::network::{COORDINATOR, OTHER, OTHER_UDP, World};

pub const TESTS: &[Test] = tests![an_isolated_host_stays_isolated_and_reachable,];

const SHORT: [usize; 3] = [20, 10, 2];

fn an_isolated_host_stays_isolated_and_reachable() {
    let mut world = World::new();
    require(
        world.can_own_tables(),
        "nft 1.0 and Linux 5.12, for tables with an owner",
    );
    let [kills, reloads, reboots] = counts();
    enrol(&world);
    world.isolate("10h");
    let frames = Frames::listen(&world.other);
    let mut agent = start(&world);
    let mut flood = world.host.flood(OTHER_UDP);
    let rounds = reboots + 1;
    for round in 0..rounds {
        for _ in share(kills, rounds, round) {
            kill(agent);
            // The kernel goes on alone.
            check(&world, &frames);
            agent = start(&world);
        }
        for _ in share(reloads, rounds, round) {
            world.host.nft("flush ruleset");
            wait::until_blocking("the rules", || {
                world.host.nft("list tables").contains("table inet cordon\n")
            });
            check(&world, &frames);
        }
        if round < reboots {
            kill(agent);
            drop(flood);
            world.reboot();
            // As the unit does, before the network comes up.
            let mut boot = run(&world, &["hold", "--once", "--state-dir", "."]);
            assert!(boot.wait().expect("waits").success());
            flood = world.host.flood(OTHER_UDP);
            world.bring_up(["hc", "ho"]);
            wait::until_blocking("the coordinator", || world.host.reaches(COORDINATOR));
            check(&world, &frames);
            agent = start(&world);
        }
    }
    drop(flood);
    world.release();
    wait::until_blocking("the way out", || world.host.reaches(OTHER));
    kill(agent);
}

/// Gives the host what `cordon-agent run` needs to start. What listens for it at the coordinator's address never greets
/// it: an agent holds the isolation alone.
fn enrol(world: &World) {
    let authorities = crate::common::Authorities::new();
    let state = world.state.path();
    std::fs::set_permissions(state, Permissions::from_mode(0o700)).expect("set");
    authorities.agent().save(&state.join("identity")).expect("saved");
    let roots = state.join("roots");
    std::fs::create_dir(&roots).expect("created");
    let coordinators = authorities.coordinators.roots().expect("has roots");
    coordinators.save(&roots.join("coordinator.pem")).expect("saved");
    let text = format!("state_dir = \".\"\ncoordinators = [\"{COORDINATOR}\"]\n");
    std::fs::write(state.join("agent.toml"), text).expect("written");
}

fn counts() -> [usize; 3] {
    let Ok(text) = std::env::var("CORDON_SOAK") else {
        return SHORT;
    };
    let counts: Vec<usize> = text
        .split(',')
        .map(|count| count.trim().parse().expect("a number"))
        .collect();
    counts.try_into().expect("CORDON_SOAK=KILLS,RELOADS,REBOOTS")
}

/// What of `all` falls to this round.
fn share(all: usize, rounds: usize, round: usize) -> std::ops::Range<usize> {
    all * round / rounds..all * (round + 1) / rounds
}

/// The agent, until it holds the isolation.
fn start(world: &World) -> Child {
    let agent = run(world, &["run", "--config", "agent.toml"]);
    let copy = format!("cordon_held{}_", agent.id());
    wait::until_blocking("the second copy of the rules", || {
        world.host.nft("list tables").contains(&copy)
    });
    agent
}

/// Starts the agent's program on the host, in its state folder.
fn run(world: &World, arguments: &'static [&'static str]) -> Child {
    let state = world.state.path().to_owned();
    world.host.run(move |_| {
        Command::new(env!("CARGO_BIN_EXE_cordon-agent"))
            .args(arguments)
            .env("CORDON_LOG", "error")
            .current_dir(state)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()
            .expect("starts")
    })
}

fn kill(mut agent: Child) {
    agent.kill().expect("killed");
    agent.wait().expect("waits");
}

fn check(world: &World, frames: &Frames) {
    assert!(world.host.reaches(COORDINATOR), "the host is stranded");
    assert_eq!(frames.count_ip(), 0, "packets that left the host");
}
