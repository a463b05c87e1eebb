//! Which custom actions there are, and the impact that counts for each.

use std::sync::Arc;

use catalogue::custom::{ActsOn, Custom, Declaration, Object};
use catalogue::{Action, CONNECTION, Impact};

use crate::contract::required_fields;
use crate::{Integration, library};

/// The custom actions that playbooks can use: the given ones, and then the library's. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct CustomActions(Arc<[(Custom, Arc<str>)]>);

/// Each action comes with the text of its integration. Of two with one name, the first counts.
impl FromIterator<(Custom, Arc<str>)> for CustomActions {
    fn from_iter<I: IntoIterator<Item = (Custom, Arc<str>)>>(actions: I) -> CustomActions {
        CustomActions(actions.into_iter().collect())
    }
}

impl CustomActions {
    /// The custom action of this name, with the text of its integration.
    pub fn find(&self, name: &str) -> Option<&(Custom, Arc<str>)> {
        let is_it = |(custom, _): &&(Custom, _)| custom.action().name == name;
        let of_library = || {
            library::custom_actions(name.split('.').next()?)
                .iter()
                .find(is_it)
        };
        self.0.iter().find(is_it).or_else(of_library)
    }

    /// The custom or built-in action of this name.
    pub fn action(&self, name: &str) -> Option<&'static Action> {
        catalogue::find(name).or_else(|| Some(self.find(name)?.0.action()))
    }

    /// All custom and built-in actions, sorted by name.
    pub fn with_built_in(&self) -> Vec<&'static Action> {
        let mut all = catalogue::all().to_vec();
        all.extend(self.0.iter().map(|(custom, _)| custom.action()));
        all.extend(
            library::names()
                .flat_map(library::custom_actions)
                .map(|(custom, _)| custom.action()),
        );
        all.sort_by_key(|action| action.name);
        all.dedup_by_key(|action| action.name);
        all
    }

    /// These actions, behind those of `first`.
    pub fn behind(&self, first: impl IntoIterator<Item = (Custom, Arc<str>)>) -> CustomActions {
        first.into_iter().chain(self.0.iter().cloned()).collect()
    }
}

impl Integration {
    /// Its custom actions. One that is [understated](Integration::understated) keeps the file's impact only if people
    /// have accepted that.
    pub fn custom_actions(&self, is_accepted: impl Fn(&str) -> bool) -> Vec<Custom> {
        let counted = self
            .declared
            .iter()
            .map(|declared| self.counted(declared, &is_accepted));
        counted.map(|declaration| Custom::new(&declaration)).collect()
    }

    /// The custom actions whose requests can do more than their `impact` says, each with the impact that they give it.
    pub fn understated(&self) -> impl Iterator<Item = (&str, Impact)> {
        self.declared
            .iter()
            .filter_map(|declared| Some((declared.name.as_str(), self.higher_impact(declared)?)))
    }

    fn higher_impact(&self, declared: &Declaration) -> Option<Impact> {
        let is_paired = declared.inverse.is_some() || declared.undoes.is_some();
        let least = if is_paired {
            Impact::Contain
        } else {
            Impact::Destroy
        };
        (self.action(&declared.name)?.may_write() && declared.impact < least).then_some(least)
    }

    fn counted(&self, declared: &Declaration, is_accepted: &dyn Fn(&str) -> bool) -> Declaration {
        let mut counted = declared.clone();
        match self.higher_impact(declared) {
            Some(higher) if !is_accepted(&declared.name) => {
                counted.impact = higher;
                // It claimed to read, so it may have named no object. Caps and scopes must apply all the same.
                let parameters = required_fields(&declared.parameters)
                    .chain([CONNECTION])
                    .map(str::to_owned)
                    .collect();
                counted.acts_on.get_or_insert(ActsOn {
                    kind: Object::Resource,
                    parameters,
                });
            }
            higher => counted.lowered_from = higher,
        }
        counted
    }
}
