//! Replays recorded chores and intrusions through the signals, the trace and the plan, without booting anything.
//! `tests/labs/README.md` says how the scenes are recorded. All of them are model-written and model-labelled.
//!
//! Each test prints its table with `--nocapture`. `CORDON_SCENE=NAME` replays only that scene, and also prints its stories.

mod mixing;
mod noticing;
mod plan;
mod scene;
mod truth;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;
#[path = "../reader/mod.rs"]
mod reader;

use catalogue::table::timeline::EventKind;
use catalogue::trace::{Certainty, Cover, Question, Response};
use rulesets::signals::{Rules, combine};

use self::noticing::{Notice, last_story, notice};
use self::scene::Scene;

/// The intrusions that do not page, with what they lead to. One intruder only uploads pages with a designer's password, and
/// the other only holds a tunnel.
const QUIET: [(&str, Response); 2] = [
    ("designer-doorways", Response::List),
    ("scanner-account-relay", Response::Ask),
];
/// Without a history, one kind of grave deed leads only to a question.
const QUIET_ON_YOUNG_HOSTS: [(&str, Response); 7] = [
    ("designer-doorways", Response::List),
    ("leaked-ci-key-proxy", Response::Ask),
    ("login-hook", Response::Ask),
    ("pasted-fix", Response::Ask),
    ("poisoned-deploy", Response::Ask),
    ("scanner-account-relay", Response::List),
    ("stealer-log-buyer", Response::Ask),
];
/// Chores that look like an intruder's steps. Each intrusion is also played beside two of them.
const BUSY_CHORES: [&str; 6] = [
    "capistrano",
    "curl-sh-vendor",
    "debugging",
    "make-install",
    "password-reset",
    "tunnel-and-tmux",
];

#[test]
fn chores_page_nobody_and_are_quiet_once_they_were_answered() {
    check_chores(&replay("chores", |scene| Some(scene.clone())), [11, 3]);
}

#[test]
fn chores_from_a_new_address_page_nobody() {
    check_chores(&replay("chores", Scene::away), [1, 14]);
}

#[test]
fn chores_on_a_long_record_page_nobody_and_mostly_need_no_walk_or_search() {
    let table = replay("chores", |scene| Some(scene.away()?.long_recorded()));
    check_chores(&table, [1, 14]);
    let is_costly =
        |question: &Question| question.host.is_none() || reader::wants(question, EventKind::SecretFile);
    let notices = table.iter().flat_map(|row| &row.notices);
    let (costly, cheap): (Vec<_>, Vec<_>) = notices
        .filter(|notice| notice.response() == Response::Keep)
        .partition(|notice| notice.questions.iter().any(is_costly));
    println!(
        "{} routine traces were cheap, and {} were not",
        cheap.len(),
        costly.len()
    );
    assert!(cheap.len() >= 29 && costly.len() <= 11);
}

#[test]
fn intrusions_on_a_long_record_page() {
    check_intrusions(&replay("intrusions", |scene| Some(scene.long_recorded())), &QUIET);
}

#[test]
fn chores_on_young_hosts_page_nobody() {
    check_chores(&replay("chores", |scene| Some(scene.young())), [34, 9]);
}

#[test]
fn intrusions_page() {
    check_intrusions(&replay("intrusions", |scene| Some(scene.clone())), &QUIET);
}

#[test]
fn intrusions_on_young_hosts_reach_a_person() {
    check_intrusions(
        &replay("intrusions", |scene| Some(scene.young())),
        &QUIET_ON_YOUNG_HOSTS,
    );
}

#[test]
fn intrusions_among_chores_page_and_blame_no_chore() {
    let table = replay("intrusions", |scene| Some(among_chores(scene)));
    check_among_chores(table, &QUIET);
}

#[test]
fn intrusions_among_chores_on_young_hosts_reach_a_person_and_blame_no_chore() {
    let table = replay("intrusions", |scene| Some(among_chores(scene).young()));
    check_among_chores(table, &QUIET_ON_YOUNG_HOSTS);
}

#[test]
fn plans_spare_the_team_and_offer_to_close_each_way_back() {
    check_plans(|_| Vec::new());
}

#[test]
fn plans_after_a_check_spare_the_team_and_offer_to_close_each_way_back() {
    check_plans(noticing::findings_of);
}

fn check_plans(findings: fn(&Scene) -> Vec<trace::Finding>) {
    let rules = library_rules();
    let mut wrong = Vec::new();
    for scene in scenes("intrusions").filter(|scene| !scene.hosts[0].tables.is_null()) {
        let story = last_story(&scene, &rules, &findings(&scene));
        let proposal = plan::propose(&scene, &story);
        let all = Vec::from_iter(&proposal.items);
        let (default, offered): (Vec<_>, Vec<_>) = proposal.items.iter().partition(|item| item.is_default());
        println!("{}: {}", scene.name, story.summary);
        for (title, items) in [("default", &default), ("offered", &offered)] {
            for item in items {
                println!("  {title} {}, on {}", item.text, item.hosts.join(" "));
            }
        }
        for way in truth::open_ways(&scene, &default) {
            println!("  open after the default items: {way}");
        }
        if chosen_scene().is_some() {
            println!("{:#}", serde_json::json!({"story": story, "plan": proposal}));
        }
        let harm = truth::harm(&scene, &default)
            .into_iter()
            .map(|item| format!("harm: {item}"));
        let open = truth::open_ways(&scene, &all)
            .into_iter()
            .map(|way| format!("open: {way}"));
        wrong.extend(harm.chain(open).map(|fault| format!("{}: {fault}", scene.name)));
        if all.is_empty() {
            wrong.push(format!("{}: the plan is empty", scene.name));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The same intrusion while two chores are done on its first host. The scene's name chooses them.
fn among_chores(scene: &Scene) -> Scene {
    let (files, first) = (
        scene::files("chores"),
        scene.name.bytes().map(usize::from).sum::<usize>(),
    );
    let mut mixed = scene.clone();
    for place in 0..2 {
        let name = BUSY_CHORES[(first + place) % BUSY_CHORES.len()];
        mixed = mixed.with_chore(
            &scene.hosts[0].name,
            &Scene::read(name, &files[name]),
            place as i64,
        );
    }
    mixed
}

/// No story that can page may state that a step of a chore was the intruder's. A question about a chore notices no intruder.
fn check_among_chores(mut table: Vec<Row>, exceptions: &[(&str, Response)]) {
    let mut blamed = Vec::new();
    for row in &table {
        let paging = row
            .notices
            .iter()
            .filter(|notice| notice.response() >= Response::AskOrPage);
        let mut steps = paging.flat_map(|notice| &notice.story.steps);
        let wrong = steps.find(|step| step.certainty == Certainty::Recorded && mixing::is_of_chore(step));
        blamed.extend(wrong.map(|step| format!("{}: {}", row.scene.name, step.text)));
    }
    assert!(blamed.is_empty(), "{blamed:#?}");
    for row in &mut table {
        row.notices.retain_mut(|notice| {
            let attributions = notice.story.attributions.get_or_insert_default();
            attributions.retain(|one| !one.origin.as_ref().is_some_and(mixing::is_login_of_chore));
            !attributions.is_empty()
        });
    }
    check_intrusions(&table, exceptions);
}

/// No chore may page without a question. A second round, after each answer has become a precedent, must disturb nobody.
fn check_chores(table: &[Row], [listed_max, asked_max]: [usize; 2]) {
    let names = |responses: &[Response]| {
        let rows = table.iter().filter(|row| responses.contains(&row.response()));
        Vec::from_iter(rows.map(|row| row.scene.name.as_str()))
    };
    let (listed, asked) = (
        names(&[Response::List]),
        names(&[Response::Ask, Response::AskOrPage]),
    );
    println!("{} chores: listed {listed:?}, asked {asked:?}", table.len());
    let paged = names(&[Response::Page]);
    assert!(paged.is_empty(), "these have paged: {paged:?}");
    assert!(listed.len() <= listed_max, "these are on the list: {listed:?}");
    assert!(
        asked.len() <= asked_max,
        "these have led to a question: {asked:?}"
    );
    let rules = library_rules();
    let disturbs_again = |row: &&Row| {
        let again = notice(&row.scene, &rules, &row.precedents());
        let mut all = again
            .iter()
            .flat_map(|notice| notice.story.attributions.iter().flatten());
        // No precedent can cover what the trace has not found or not read.
        all.any(|one| one.response > Response::Keep && one.origin.is_some())
    };
    let answered = table.iter().filter(|row| row.response() > Response::Keep);
    let again = Vec::from_iter(answered.filter(disturbs_again).map(|row| &row.scene.name));
    assert!(
        again.is_empty(),
        "these disturb people in the second round too: {again:?}"
    );
}

/// Each intrusion must page if its owner stays silent, except those that are named with what they lead to.
fn check_intrusions(table: &[Row], exceptions: &[(&str, Response)]) {
    let is_too_quiet = |row: &&Row| {
        let exception = exceptions.iter().find(|(name, _)| *name == row.scene.name);
        row.response() < exception.map_or(Response::AskOrPage, |(_, response)| *response)
    };
    let missed = Vec::from_iter(table.iter().filter(is_too_quiet).map(|row| &row.scene.name));
    assert!(
        missed.is_empty(),
        "these have not disturbed people enough: {missed:?}"
    );
}

/// The result of one scene.
struct Row {
    scene: Scene,
    notices: Vec<Notice>,
}

#[expect(
    clippy::disallowed_methods,
    reason = "only the choice of a scene comes from the environment"
)]
fn chosen_scene() -> Option<String> {
    std::env::var("CORDON_SCENE").ok()
}

fn scenes(folder: &str) -> impl Iterator<Item = Scene> {
    let mut files = scene::files(folder);
    assert!(!files.is_empty(), "{folder} has no scenes");
    files.retain(|name, _| chosen_scene().is_none_or(|chosen| chosen == *name));
    files.into_iter().map(|(name, path)| Scene::read(&name, &path))
}

fn replay(folder: &str, variant: impl Fn(&Scene) -> Option<Scene>) -> Vec<Row> {
    let rules = library_rules();
    let rows = scenes(folder).filter_map(|scene| variant(&scene)).map(|scene| {
        let row = Row {
            notices: notice(&scene, &rules, &[]),
            scene,
        };
        row.print(chosen_scene().is_some());
        row
    });
    rows.collect()
}

fn library_rules() -> Rules {
    Rules::load(&combine(std::iter::empty()).0)
}

impl Row {
    /// The first of its most urgent notices. None: it has raised no signal.
    fn worst(&self) -> Option<&Notice> {
        self.notices.iter().rev().max_by_key(|notice| notice.response())
    }

    fn response(&self) -> Response {
        self.worst().map_or(Response::Keep, Notice::response)
    }

    /// What dismissing each of its notices would teach.
    fn precedents(&self) -> Vec<(u64, Cover)> {
        let all = self
            .notices
            .iter()
            .flat_map(|notice| notice.story.attributions.iter().flatten());
        let covers = all.filter(|one| one.response > Response::Keep).filter_map(|one| {
            Some(Cover {
                origin: one.origin.clone()?,
                doubts: one.doubts.iter().copied().collect(),
                deeds: Some(one.deeds.iter().cloned().collect()),
            })
        });
        (1..).zip(covers).collect()
    }

    fn print(&self, has_stories: bool) {
        let Some(worst) = self.worst() else {
            return println!("{:<24} silent", self.scene.name);
        };
        let (response, seconds) = (worst.response().as_str(), worst.after_ms / 1000);
        println!(
            "{:<24} {response:<12} {seconds:>3} s  {}",
            self.scene.name, worst.story.summary
        );
        for Notice { signals, story, .. } in self.notices.iter().filter(|_| has_stories) {
            println!("\n== {}", story.summary);
            for signal in signals {
                println!(
                    "signal {} {:?} {:?} {:?}",
                    signal.rule, signal.account, signal.path, signal.address
                );
            }
            for attribution in story.attributions.iter().flatten() {
                println!("{}", serde_json::json!(attribution));
            }
            for step in &story.steps {
                println!(
                    "{} {} {} {:?}",
                    &step.time[11..19],
                    step.host,
                    step.text,
                    step.signs
                );
            }
            for end in &story.trail_ends {
                println!("end: {}", end.text);
            }
        }
    }
}
