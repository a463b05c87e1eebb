//! A seeded simulation of intrusions among weeks of ordinary life. It uses only the public API of the trace.
//!
//! | stage | modules |
//! |---|---|
//! | invent what truly happened | `scenario`, `life`, `intrusion`, `actor`, `world`, `dice` |
//! | keep what hosts would record, and answer questions | `records`, `recorder`, `hosts` |
//! | compare the story with the truth | `story`, `properties`, `score` |
//! | trace the signals of a month without an intruder | `noticing` |
//!
//! `CORDON_TRACE_SEEDS=A..B` chooses the seeds. A single seed also prints the truth, the story, and the story of each
//! variant that fails. Pass `--nocapture` to see the output of a run that passes.

mod actor;
mod dice;
mod hosts;
mod intrusion;
mod life;
mod noticing;
mod properties;
mod recorder;
mod records;
mod scenario;
mod score;
mod story;
mod world;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;
#[path = "../reader/mod.rs"]
mod reader;

use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use self::dice::Dice;
use self::hosts::{Hosts, Loss};
use self::properties::{blame_stays, blames_no_innocent, is_not_surer, verdict_is_not_wrong};
use self::records::Store;
use self::scenario::{DELAY_MS_MAX, Scenario};
use self::score::Score;
use self::story::Story;
use self::world::{DAY, HOUR, Host, MINUTE, Object, SECOND, TrueEvent};

/// The default number of seeds, half of them with recorders. The shares of fewer seeds vary too much for the floors.
const SEEDS: u64 = 120;

#[test]
fn simulated_intrusions_are_found_and_no_innocent_is_blamed() {
    let (seeds, mut scores, mut failures) = (seeds(SEEDS), <[Score; 2]>::default(), Vec::new());
    assert!(!seeds.is_empty(), "CORDON_TRACE_SEEDS names no seed");
    let count = seeds.end - seeds.start;
    for seed in seeds {
        let mut scenario = Scenario::new(seed);
        let score = &mut scores[usize::from(scenario::has_recorder(seed))];
        let violations = catch_unwind(AssertUnwindSafe(|| check(&mut scenario, score, count == 1)));
        let violations = violations.unwrap_or_else(|_| vec!["panicked, see above".to_owned()]);
        if !violations.is_empty() {
            failures.push(format!("seed {seed}: {} | {scenario}", violations.join("; ")));
        }
    }
    println!("The properties fail for {} of {count} seeds.", failures.len());
    for (score, title) in scores.iter().zip(["By logs alone", "With the recorder"]) {
        println!("{title}");
        let too_low = score.report();
        if count >= SEEDS {
            failures.extend(too_low);
        }
    }
    assert!(
        failures.is_empty(),
        "to see one story, set CORDON_TRACE_SEEDS to its seed\n{}",
        failures.join("\n")
    );
}

/// In this story, a colleague logs in with their password from a new address, just before an intruder guesses it.
#[test]
fn a_password_does_not_count_as_unused_because_the_logs_were_rotated() {
    let violations = check(&mut Scenario::new(493), &mut Score::default(), false);
    assert_eq!(violations, Vec::<String>::new());
}

#[expect(
    clippy::disallowed_methods,
    reason = "only the choice of seeds comes from the environment"
)]
fn seeds(count: u64) -> Range<u64> {
    let Some(text) = std::env::var_os("CORDON_TRACE_SEEDS") else {
        return 0..count;
    };
    let text = text.to_string_lossy();
    let number = |text: &str| {
        text.parse::<u64>()
            .expect("CORDON_TRACE_SEEDS must be a number or A..B")
    };
    match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

/// Traces the scenario and its variants. Returns the first violation of each property.
fn check(scenario: &mut Scenario, score: &mut Score, is_verbose: bool) -> Vec<String> {
    let mut dice = Dice::new(scenario.began_ms.cast_unsigned());
    let (alert, has_intruder) = (scenario.alert.clone(), scenario.intrusion.is_some());
    let records = Host::ALL.map(|host| records::keep(&scenario.world, host));
    let hosts = Hosts {
        world: &scenario.world,
        records: &records,
        loss: Loss::Nothing,
    };
    let whole = Story::trace(hosts, alert.to_lead(0));
    let missed = score.add(scenario, hosts, &whole);
    if is_verbose {
        print_truth(scenario, hosts);
        println!("\n== The story\n{whole}not told: {missed:#?}");
    }
    let (mut violations, mut violated) = (Vec::new(), BTreeSet::new());
    let mut note = |property: u8, variant: &str, story: &Story, result: Result<(), String>| {
        if let Err(reason) = result
            && violated.insert(property)
        {
            violations.push(format!("property {property} ({variant}): {reason}"));
            if is_verbose && !std::ptr::eq(story, &whole) {
                println!("\n== Property {property} ({variant})\n{story}");
            }
        }
    };
    note(1, "whole", &whole, blames_no_innocent(&whole));
    note(2, "whole", &whole, verdict_is_not_wrong(&whole, has_intruder));

    let delay_ms = dice.roll(10 * MINUTE..DELAY_MS_MAX);
    let (variant, late) = (
        format!("{} minutes late", delay_ms / MINUTE),
        Story::trace(hosts, alert.to_lead(delay_ms)),
    );
    note(3, &variant, &late, blame_stays(&whole, &late));
    // An account has no time of its own, so a late alert may fairly be about its owner's work.
    if !matches!(alert.object, Object::Account) {
        note(2, &variant, &late, verdict_is_not_wrong(&late, has_intruder));
    }

    for loss in draw_losses(&mut dice, scenario, hosts) {
        let (variant, poorer) = (
            format!("{loss:?}"),
            Story::trace(Hosts { loss, ..hosts }, alert.to_lead(0)),
        );
        note(4, &variant, &poorer, is_not_surer(&whole, &poorer));
        if matches!(loss, Loss::Rotated(_) | Loss::Events(..)) {
            note(2, &variant, &poorer, verdict_is_not_wrong(&poorer, has_intruder));
            note(3, &variant, &poorer, blame_stays(&whole, &poorer));
        }
    }

    scenario.add_crowd();
    let records = Host::ALL.map(|host| records::keep(&scenario.world, host));
    let busier = Story::trace(
        Hosts {
            world: &scenario.world,
            records: &records,
            loss: Loss::Nothing,
        },
        alert.to_lead(0),
    );
    note(2, "busier", &busier, verdict_is_not_wrong(&busier, has_intruder));
    note(3, "busier", &busier, blame_stays(&whole, &busier));
    violations
}

fn draw_losses(dice: &mut Dice, scenario: &Scenario, hosts: Hosts<'_>) -> Vec<Loss> {
    let alerted = scenario.alert.by.host;
    let host = scenario
        .intrusion
        .as_ref()
        .map_or(alerted, |intrusion| dice.pick(&intrusion.hosts));
    let mut stores = vec![Store::System, Store::Access, Store::Audit, Store::History];
    stores.retain(|store| hosts.oldest_ms(host, *store).is_some());
    let others = Vec::from_iter(Host::ALL.into_iter().filter(|other| *other != alerted));
    let rotation = dice.pick(&[-5 * DAY..-DAY, -DAY..0, 0..HOUR]);
    let mut losses = vec![
        Loss::Rotated(scenario.began_ms + dice.roll(rotation)),
        Loss::Source(host, dice.pick(&stores)),
        Loss::Offline(if host == alerted { dice.pick(&others) } else { host }),
    ];
    if hosts.oldest_ms(host, Store::Record).is_some() {
        let from_ms =
            dice.pick(&[scenario.began_ms, scenario.alert.by.time_ms]) + dice.roll(-MINUTE..10 * SECOND);
        losses.push(Loss::Events(
            host,
            from_ms,
            from_ms + dice.pick(&[5 * SECOND, 2 * MINUTE, HOUR]),
        ));
    }
    losses
}

/// Prints the intruder's events, and all others near the alert. A star marks those that left a record.
fn print_truth(scenario: &Scenario, hosts: Hosts<'_>) {
    println!("== The truth\n{scenario}\n{:?}", scenario.alert.to_lead(0));
    let mut recorded = BTreeSet::new();
    for host in Host::ALL {
        println!(
            "{} {} {:?}",
            host.name(),
            host.address(),
            scenario.world.setup(host)
        );
        recorded.extend(hosts.rows(host, |_| true).map(|row| row.event));
    }
    let (mut events, alerted) = (
        Vec::from_iter(scenario.world.events.iter().enumerate()),
        scenario.alert.by,
    );
    events.sort_by_key(|(_, event)| event.by.time_ms);
    for (id, TrueEvent { by, action, .. }) in events {
        let is_near = by.host == alerted.host && (by.time_ms - alerted.time_ms).abs() < 4 * MINUTE;
        if !by.party.is_innocent() || (is_near && recorded.contains(&id)) {
            let time = jiff::Timestamp::from_millisecond(by.time_ms).unwrap();
            let star = if recorded.contains(&id) { '*' } else { ' ' };
            let cause = by
                .cause
                .map(|cause| format!(" after #{cause}"))
                .unwrap_or_default();
            println!(
                "{time:.3} {star}#{id}{cause} {:?} {}@{} [{}] {action:?}",
                by.party,
                by.user,
                by.host.name(),
                by.pid
            );
        }
    }
}
