use catalogue::identity::{Activity, ActivityRecord};
use catalogue::trace::{Certainty, ProviderQuestion, Recipient, Standing, Traced, Verdict};
use serde_json::{Value, json};

use super::crossing::FromHosts;
use super::judgement::Path;
use super::{AccountLead, Inquiry, Providers};
use crate::{DAY, Fleet, HOUR, Lead, MINUTE, moment};

const NOW: i64 = 20_000 * DAY;
const SALES: &str = "sales@example.org";
const BILLING: &str = "billing@example.org";
const HOME: &str = "198.51.100.1";
const AWAY: &str = "203.0.113.66";

/// One provider, at which each account has signed in from its own address for weeks.
#[derive(Default)]
struct World {
    records: Vec<ActivityRecord>,
    leads: Vec<Lead>,
    recipients: Vec<Recipient>,
    innocent: Vec<String>,
    named_address: Option<&'static str>,
    from_hosts: Option<FromHosts>,
    acted_ms: Option<i64>,
    delay_ms: u64,
    is_down: bool,
}

fn world() -> World {
    World::default()
        .habit(SALES, HOME, json!({"device": "laptop"}))
        .habit(BILLING, "198.51.100.2", json!({}))
}

fn added(kind: &str, id: &str) -> Value {
    json!({"kind": "added", "access": {"kind": kind, "id": id}})
}

impl World {
    /// A sign-in, unless `fields` say otherwise.
    fn log(mut self, ago_ms: i64, user: &str, address: &str, fields: Value) -> World {
        let id = self.records.len().to_string();
        let mut record = json!({"id": id, "time": moment(NOW - ago_ms), "kind": "sign_in", "user": user, "text": id, "address": address});
        record
            .as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        self.records.push(serde_json::from_value(record).unwrap());
        self
    }

    fn habit(self, user: &str, address: &str, fields: Value) -> World {
        let days = [20, 15, 10].into_iter();
        days.fold(self, |world, days| {
            world.log(days * DAY, user, address, fields.clone())
        })
    }

    fn away(self, fields: Value) -> World {
        let ago_ms = 2 * HOUR - self.records.len() as i64 * MINUTE;
        self.log(ago_ms, SALES, AWAY, fields)
    }

    fn alert(mut self, address: Option<&str>, is_stolen: bool) -> World {
        let (user, address) = (Some(SALES.to_uppercase()), address.map(str::to_owned));
        self.leads.push(Lead {
            title: Some("Alert".to_owned()),
            time_ms: Some(NOW - HOUR),
            at_provider: Some(AccountLead {
                user,
                address,
                is_stolen,
                key: None,
            }),
            ..Lead::default()
        });
        self
    }

    fn lured(mut self) -> World {
        self.recipients.push(Recipient {
            mailbox: SALES.to_owned(),
            received_at_ms: Some((NOW - 3 * HOUR).unsigned_abs()),
        });
        self
    }

    fn answer(&self, question: &ProviderQuestion) -> Result<Activity, String> {
        let records = self
            .records
            .iter()
            .filter(|record| match (&question.key, &question.user) {
                (Some(_), _) => record.key == question.key,
                (None, Some(user)) => record.user == *user || record.target == question.user,
                (None, None) => record.address == question.address,
            });
        let activity = Activity {
            records: records.cloned().collect(),
            user: question.user.clone(),
            delay_ms: self.delay_ms,
            ..Activity::default()
        };
        if self.is_down {
            Err("unavailable".to_owned())
        } else {
            Ok(activity)
        }
    }

    fn trace(&self) -> Traced {
        let mut providers = Providers {
            connections: vec!["id_p".to_owned()],
            named_addresses: self.named_address.into_iter().map(str::to_owned).collect(),
            recipients: self.recipients.clone(),
            acted_ms: self.acted_ms,
            ..Providers::default()
        };
        for _ in 0..crate::ROUNDS_MAX {
            let mut fleet = Fleet::new(NOW - 30 * DAY, NOW);
            fleet.providers = Some(providers.clone());
            fleet.innocent.extend(self.innocent.clone());
            let story = match &self.from_hosts {
                Some(known) => Inquiry::take_from(&mut fleet, &[]).unwrap().follow(known, false),
                None => crate::follow(fleet, &self.leads, false),
            };
            assert_eq!(catalogue::TRACE_FOLLOW.check_output(&json!(story)), [""; 0]);
            if story.done {
                return story;
            }
            let questions = story.providers.unwrap().questions.into_iter();
            providers.answers.extend(questions.map(|question| {
                (
                    ProviderQuestion {
                        until: question.until.replace(".000", ""),
                        ..question.clone()
                    },
                    self.answer(&question),
                )
            }));
        }
        panic!("the questions never end");
    }

    #[track_caller]
    fn check(&self, verdict: Verdict, accounts: &[(&str, Standing)]) -> Traced {
        let story = self.trace();
        let found = Vec::from_iter(
            story
                .accounts()
                .iter()
                .map(|one| (one.user.as_str(), one.standing)),
        );
        assert_eq!((story.verdict, &found[..]), (verdict, accounts), "{story:#?}");
        story
    }
}

fn takeover() -> World {
    world()
        .away(json!({}))
        .away(added("token", "t1"))
        .alert(Some(AWAY), true)
}

#[test]
fn takeover_is_followed_by_address_token_and_new_account() {
    let story = takeover()
        .log(50 * MINUTE, BILLING, AWAY, json!({}))
        .log(
            40 * MINUTE,
            SALES,
            "203.0.113.7",
            json!({"kind": "added", "key": "t1", "target": "new", "access": {"kind": "account"}}),
        )
        .log(30 * MINUTE, "tried@example.org", AWAY, json!({"kind": "refused"}))
        .log(20 * MINUTE, SALES, HOME, added("factor", "f1"))
        .check(
            Verdict::Intrusion,
            &[
                (SALES, Standing::Entered),
                (BILLING, Standing::Entered),
                ("new", Standing::Changed),
            ],
        );
    let [sales, billing, new] = story.accounts() else {
        unreachable!()
    };
    assert_eq!(
        [sales.certainty, billing.certainty],
        [Certainty::Recorded, Certainty::Inferred]
    );
    assert_eq!(
        Vec::from_iter(sales.added.iter().map(|one| one.is_owners)),
        [false, true]
    );
    assert!(sales.has_password && new.is_created);
    assert!(
        story
            .steps
            .iter()
            .all(|step| step.address.as_deref() != Some(HOME))
    );
}

#[test]
fn hotel_is_no_intrusion() {
    let hotel = || {
        world()
            .away(json!({}))
            .away(json!({"kind": "read"}))
            .away(json!({"kind": "sent"}))
    };
    hotel().lured().check(Verdict::Unknown, &[]);
    world()
        .away(json!({"device": "laptop"}))
        .lured()
        .check(Verdict::Explained, &[]);
    let admin = hotel()
        .away(added("token", "t"))
        .away(added("role", "r"))
        .away(added("key", "k"))
        .alert(Some(HOME), false);
    for doubtful in [
        hotel().lured().alert(Some(AWAY), false),
        hotel().away(added("factor", "f")).lured(),
        admin,
    ] {
        assert_eq!(
            doubtful
                .check(Verdict::Unknown, &[(SALES, Standing::Doubtful)])
                .entry,
            None
        );
    }
}

#[test]
fn lure_with_additions_is_an_intrusion_unless_the_address_is_the_offices() {
    let visit = || {
        world()
            .lured()
            .away(json!({}))
            .away(added("factor", "f"))
            .away(added("mail_rule", "r"))
    };
    let story = visit().check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
    assert_eq!(story.steps[0].source, "the reported mail");
    let office = visit()
        .habit(BILLING, AWAY, json!({}))
        .habit("it@example.org", AWAY, json!({}));
    office.check(Verdict::Explained, &[]);
    World {
        innocent: vec![story.entry.unwrap().id],
        ..visit()
    }
    .check(Verdict::Explained, &[]);
}

#[test]
fn consent_after_a_lure_is_doubtful_from_the_owners_own_address() {
    world()
        .lured()
        .log(HOUR, SALES, HOME, added("consent", "c"))
        .check(Verdict::Unknown, &[(SALES, Standing::Doubtful)]);
}

#[test]
fn statement_of_theft_blames_no_usual_or_refused_address() {
    let refused = world().away(json!({"kind": "refused"})).alert(Some(AWAY), true);
    for stated in [
        world().alert(None, true),
        world().alert(Some(HOME), true),
        refused,
    ] {
        let story = stated.check(Verdict::Unknown, &[(SALES, Standing::Stolen)]);
        assert!(story.indicators.is_empty() && story.accounts()[0].has_password);
    }
}

#[test]
fn alert_that_is_confirmed_later_counts_as_a_statement_of_theft() {
    let confirmed = world()
        .away(json!({}))
        .alert(Some(AWAY), false)
        .alert(Some(AWAY), true);
    confirmed.check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
}

#[test]
fn intruder_who_settled_in_long_ago_is_not_usual() {
    let early = world()
        .log(10 * DAY, SALES, AWAY, added("factor", "f"))
        .alert(Some(AWAY), true);
    early.check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
}

#[test]
fn password_is_taken_back_only_by_a_rightful_change() {
    for (user, address, has_password) in [
        (BILLING, "198.51.100.2", false),
        (SALES, HOME, false),
        (SALES, "203.0.113.99", true),
    ] {
        let story = takeover()
            .log(
                MINUTE,
                user,
                address,
                json!({"kind": "password_changed", "target": SALES}),
            )
            .trace();
        assert_eq!(story.accounts()[0].has_password, has_password, "{address}");
    }
}

#[test]
fn key_from_a_host_is_followed_into_the_role_that_it_assumed() {
    let keys = vec![("K1".to_owned(), Path::start("read", Certainty::Recorded))];
    let from_hosts = Some(FromHosts {
        began_ms: Some(NOW - DAY),
        addresses: Vec::new(),
        keys,
    });
    let call = json!({"kind": "other", "key": "K1"});
    let unused = World {
        from_hosts,
        ..world()
    }
    .habit("user/ci", HOME, call.clone())
    .log(HOUR, "user/ci", HOME, call);
    unused.check(Verdict::Explained, &[]);
    let story = unused
        .log(HOUR, "user/ci", AWAY, json!({"kind": "assumed", "key": "K1", "target": "role/db", "access": {"kind": "key", "id": "K2"}}))
        .log(MINUTE, "role/db", "203.0.113.7", json!({"kind": "read", "key": "K2"}))
        .check(Verdict::Intrusion, &[("role/db", Standing::Entered), ("user/ci", Standing::Entered)]);
    assert_eq!((story.steps.len(), story.accounts()[1].has_password), (2, false));
}

#[test]
fn delay_or_failure_of_a_provider_is_never_explained() {
    let at_home = || world().alert(Some(HOME), false);
    at_home().check(Verdict::Explained, &[]);
    let late = World {
        delay_ms: 3 * HOUR.unsigned_abs(),
        ..at_home()
    }
    .check(Verdict::Unknown, &[]);
    assert_eq!(late.providers.unwrap().again, Some(moment(NOW + 2 * HOUR)));
    let unread = World {
        is_down: true,
        ..at_home()
    }
    .check(Verdict::Unknown, &[]);
    let merged = crate::merge(takeover().trace(), unread);
    assert_eq!(
        (
            merged.verdict,
            merged.accounts().len(),
            merged.trail_ends[0].code.as_str()
        ),
        (Verdict::Intrusion, 1, "unavailable")
    );
}

#[test]
fn additions_with_one_purpose_are_doubtful_until_a_responder_confirms() {
    for [first, second] in [["factor", "device"], ["role", "key"]] {
        let risky = world()
            .away(added(first, "a"))
            .away(added(second, "b"))
            .alert(Some(AWAY), false);
        risky.check(Verdict::Unknown, &[(SALES, Standing::Doubtful)]);
        World {
            named_address: Some(AWAY),
            ..risky
        }
        .check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
    }
}

#[test]
fn signs_add_up_across_the_new_addresses_of_one_session() {
    let proxy = "203.0.113.11";
    let replayed = world()
        .log(3 * HOUR, SALES, proxy, json!({"session": "s"}))
        .alert(Some(proxy), false);
    let story = replayed
        .away(json!({"kind": "read", "session": "s"}))
        .away(added("factor", "f"))
        .away(added("mail_rule", "r"))
        .check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
    assert_eq!(story.accounts()[0].addresses, [proxy, AWAY]);
}

#[test]
fn address_that_was_used_once_before_is_familiar_but_not_usual() {
    let again = || world().log(9 * DAY, SALES, AWAY, json!({})).away(json!({}));
    again().lured().check(Verdict::Explained, &[]);
    again()
        .alert(Some(AWAY), true)
        .check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
}

/// A role for BILLING, as an admin portal logs it.
fn grant_by_portal() -> Value {
    json!({"kind": "added", "address": null, "target": BILLING, "access": {"kind": "role", "id": "admin"}})
}

#[test]
fn change_without_an_address_is_a_doubt_during_the_intrusion_until_its_owner_claims_it() {
    let with_grant = |ago_ms| takeover().log(ago_ms, SALES, "", grant_by_portal());
    with_grant(DAY).check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
    let story = with_grant(MINUTE).check(
        Verdict::Intrusion,
        &[(SALES, Standing::Entered), (BILLING, Standing::Doubtful)],
    );
    let (billing, last) = (&story.accounts()[1], story.steps.last().unwrap());
    assert_eq!(
        (billing.added.len(), &billing.doubtful_additions()[0].step),
        (0, &last.id)
    );
    assert!(
        last.certainty == Certainty::Inferred && last.text.contains(BILLING),
        "{last:?}"
    );
    // The record may have expired.
    assert_eq!(
        crate::merge(story.clone(), takeover().trace()).accounts(),
        story.accounts()
    );
    let claimed = World {
        innocent: vec![last.id.clone()],
        ..with_grant(MINUTE)
    };
    claimed.check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
}

#[test]
fn change_without_an_address_is_the_owners_once_the_account_is_recovered() {
    let reset = json!({"kind": "password_changed", "address": null, "target": SALES});
    for (acted_ms, resetter, doubts) in [
        (Some(NOW - DAY), BILLING, 0),
        (None, BILLING, 1),
        (Some(NOW - DAY), SALES, 1),
    ] {
        let world = World {
            acted_ms,
            named_address: Some(AWAY),
            ..world()
        };
        let story = world
            .log(2 * DAY, SALES, AWAY, added("token", "t"))
            .log(DAY, resetter, "", reset.clone())
            .log(MINUTE, SALES, "", grant_by_portal())
            .alert(Some(HOME), false)
            .trace();
        let found = story
            .accounts()
            .iter()
            .flat_map(|account| account.doubtful_additions());
        assert_eq!(
            (story.verdict, found.count()),
            (Verdict::Intrusion, doubts),
            "{acted_ms:?} {resetter}"
        );
    }
}

#[test]
fn change_without_an_address_makes_the_unusual_visit_before_it_doubtful() {
    let granted = || world().log(MINUTE, SALES, "", grant_by_portal()).lured();
    granted().check(Verdict::Explained, &[]);
    granted().away(json!({})).check(
        Verdict::Unknown,
        &[(SALES, Standing::Doubtful), (BILLING, Standing::Doubtful)],
    );
}

#[test]
fn right_password_from_a_stranger_is_stolen_although_the_sign_in_fails() {
    let right = || json!({"kind": "refused", "proof": "password"});
    for (tried, certainty) in [
        (
            world().away(right()).alert(Some(AWAY), false),
            Certainty::Recorded,
        ),
        (world().away(right()).lured(), Certainty::Inferred),
    ] {
        let story = tried.check(Verdict::Unknown, &[(SALES, Standing::Stolen)]);
        assert_eq!(
            (story.accounts()[0].has_password, story.accounts()[0].certainty),
            (true, certainty)
        );
    }
    let sprayed = world()
        .away(right())
        .log(MINUTE, BILLING, AWAY, right())
        .alert(Some(AWAY), false);
    sprayed.check(
        Verdict::Unknown,
        &[(SALES, Standing::Stolen), (BILLING, Standing::Stolen)],
    );
    for harmless in [
        world().away(json!({"kind": "refused"})),
        world().log(HOUR, SALES, HOME, right()),
        world().away(json!({"kind": "refused", "proof": "password", "device": "laptop"})),
    ] {
        harmless.lured().check(Verdict::Explained, &[]);
    }
}

#[test]
fn federated_sign_in_shows_no_password() {
    let federated = world()
        .away(json!({"proof": "federation"}))
        .alert(Some(AWAY), true);
    let story = federated.check(Verdict::Intrusion, &[(SALES, Standing::Entered)]);
    assert_eq!(
        (story.accounts()[0].has_password, story.accounts()[0].is_federated),
        (false, Some(true))
    );
}
