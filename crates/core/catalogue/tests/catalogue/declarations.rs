//! The fields of a declaration fit its schemas. The build checks only that they fit each other.

use catalogue::measure::Kind;
use catalogue::{
    Connections, CoordinatorAction, HostAction, Impact, Protection, Reuse, RunsIn, RunsOn, Sensitive, all,
};
use serde_json::{Map, Value};

#[test]
fn declarations_have_an_example_that_their_schema_accepts() {
    for action in all() {
        let (name, example) = (action.name, action.example());
        assert_eq!(action.check_parameters(&example), [""; 0], "{name}");
        if action.runs_on == RunsOn::Either {
            let (place, has) = (action.on_hosts(), |key: &&str| example.get(*key).is_some());
            assert!(
                place.required.iter().all(has) && !place.refused.iter().any(has),
                "{name}"
            );
        }
    }
}

/// A rule about a mistyped parameter would never apply.
#[test]
fn declarations_name_parameters_and_fields_that_exist() {
    for action in all() {
        let mut parameters = Vec::from_iter(action.levels.parameters.iter().map(|(name, _)| *name));
        let mut fields = Vec::from_iter(action.found_already_done().map(str::to_owned));
        match action.agent.map(|agent| agent.sensitive) {
            Some(Sensitive::If(condition)) => parameters.push(condition.parameter()),
            Some(Sensitive::IfReadsSecretFile(name) | Sensitive::IfRemovesSystemFile(name)) => {
                parameters.push(name);
            }
            Some(Sensitive::No | Sensitive::Always) | None => {}
        }
        if let Connections::Named(names) = action.connections {
            parameters.extend(names);
        }
        if let Some(promise) = action.promise() {
            parameters.extend(promise.if_any.iter().chain(promise.unless));
        }
        if let Some(forwarding) = action.forwarding() {
            for place in [forwarding.on_hosts, forwarding.over_connection] {
                parameters.extend(place.required.iter().chain(place.refused));
            }
            let defaults: Map<String, Value> =
                serde_json::from_str(forwarding.output_defaults.unwrap_or("{}")).expect(action.name);
            fields.extend(defaults.keys().cloned());
        }
        for name in parameters {
            let schema = &action.parameters_schema()["properties"][name];
            assert!(schema.is_object(), "{} has no parameter `{name}`", action.name);
        }
        for name in fields {
            let schema = &action.output_schema()["properties"][&name];
            assert!(schema.is_object(), "{} has no output `{name}`", action.name);
        }
    }
}

#[test]
fn declarations_give_agents_rules_that_fit_the_action() {
    for action in all() {
        let name = action.name;
        assert_eq!(
            HostAction::named(name).is_some(),
            action.agent.is_some(),
            "{name}"
        );
        assert_eq!(
            CoordinatorAction::named(name).is_some(),
            action.agent.is_none(),
            "{name}"
        );
        let Some(agent) = action.agent else { continue };
        if let RunsIn::Child(_) = agent.runs_in {
            assert_eq!(action.impact, Impact::Observe, "{name}: a child can only read");
        }
        let is_same_for_all = action.parameters().is_empty();
        assert!(
            is_same_for_all || agent.runs_in != RunsIn::Child(Reuse::AcrossRuns),
            "{name}"
        );
        match Kind::of_action(name) {
            Some((_, false)) => assert_eq!(agent.needs, [], "{name}: a measure can always be ended"),
            _ => assert!(
                is_same_for_all || Protection::KeyAccess.is_needed_by(name),
                "{name}"
            ),
        }
    }
    assert!(Protection::Links.is_needed_by("host.dance"));
}
