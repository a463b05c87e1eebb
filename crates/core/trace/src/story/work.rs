//! Tells the intruder's own work from the rest of a trail.
//!
//! A trail also has what carried the intruder: the service that they exploited, or the colleague's build that ran their code.
//! These go on with the team's work, and a plan must leave its results alone.

use catalogue::table::timeline::EventKind;

use super::{Actor, Story};
use crate::facts::{Fact, Sign};
use crate::links::{Reason, Role};

/// How many logins and files may lie between a fact and the activity that is known to be the intruder's.
const DEPTH_MAX: usize = 8;

impl<'a> Story<'_, 'a> {
    /// Whether identifiers tie a fact to a login, a command or a program that does only what the intruder wants.
    pub(super) fn is_intruders_work(&self, fact: &'a Fact) -> bool {
        self.is_work_within(fact, DEPTH_MAX)
    }

    /// Whether a colleague has made the login, and has only run or touched the intruder's code in it. A usual login is the
    /// intruder's only if it is how they came in.
    pub(super) fn is_of_victim(&self, login: &'a Fact) -> bool {
        let is_from_own_computer = |login: &Fact| login.is_usual() && self.facts.source_of(login).is_none();
        if !is_from_own_computer(login) {
            return false;
        }
        let is_other_way_in = |actor: &Actor<'a>| {
            !self
                .graph
                .origin(actor.node)
                .login()
                .is_some_and(is_from_own_computer)
        };
        let has_done_harm = || self.graph.signed_acts(login.into()).any(Fact::is_suspicious);
        let came_another_way = match self.actors.iter().position(is_other_way_in) {
            Some(0) => true,
            Some(_) => !has_done_harm(),
            None => false,
        };
        came_another_way || self.poisoned_command().is_some() || self.graph.carrier(login).is_some()
    }

    /// Whether a fact belongs to a job or to a colleague's login. These run the team's commands beside the intruder's.
    pub(super) fn is_in_shared_work(&self, fact: &'a Fact) -> bool {
        let actor = self.graph.actor(fact).fact();
        actor.is_some_and(|actor| {
            actor.is_run() || (actor.kind == EventKind::Login && self.is_of_victim(actor))
        })
    }

    fn is_work_within(&self, fact: &'a Fact, depth: usize) -> bool {
        if depth == 0 || !self.is_logged(fact) {
            return false;
        }
        let own = Some(fact).filter(|own| own.kind.has_command_line());
        let mut commands = own.into_iter().chain(self.graph.commands_above(fact));
        let login = self.graph.actor(fact).login();
        login.is_some_and(|login| self.is_intruders_login(login, depth))
            || commands.any(|command| self.trail.has(command) && self.is_intruders_command(command, depth))
    }

    fn is_intruders_login(&self, login: &'a Fact, depth: usize) -> bool {
        if self.facts.source_of(login).is_none() {
            return !login.is_usual();
        }
        let client = self
            .graph
            .cause(login, Role::Actor)
            .and_then(|link| link.cause.fact());
        login.is_new() || client.is_some_and(|client| self.is_work_within(client, depth - 1))
    }

    /// Whether systemd has started a command from files that nobody in the story has written. A provider's agent that runs
    /// what its server sends looks like an implant, but it has only carried the intruder's commands.
    fn is_unchanged_service(&self, command: &'a Fact) -> bool {
        let own = (self.graph.commands_above(command).next())
            .filter(|_| command.kind == EventKind::Process)
            .unwrap_or(command);
        let is_main = own.processes().get(1).is_some_and(|parent| parent.key.pid == 1);
        let Some(run) = self.graph.actor(own).fact().filter(|run| is_main && run.is_run()) else {
            return false;
        };
        let has_cause_in_story = |fact: &'a Fact| {
            let mut causes = self.graph.causes(fact).iter();
            causes.any(|link| link.reason.role() == Role::Means && self.trail.has(link.cause))
        };
        run.kind != EventKind::Job && !has_cause_in_story(own) && !has_cause_in_story(run)
    }

    /// Whether the team has no need of a command, the intruder's request has chosen it, or it runs a file that they made.
    fn is_intruders_command(&self, command: &'a Fact, depth: usize) -> bool {
        if command.is_usual() || self.graph.is_configured(command) || self.is_unchanged_service(command) {
            return false;
        }
        let runs_download = command.behaviour.iter().any(|name| name == "runs_download")
            && self.facts.outside_addresses(command).next().is_some();
        let is_chosen_by_client = self.graph.is_unusual(command)
            && (self.graph.cause(command, Role::Request))
                .is_some_and(|link| link.reason == Reason::Serves && self.trail.has(link.cause));
        let mut programs = self.graph.causes(command).iter().filter_map(|link| {
            let is_followed = link.reason == Reason::RunsIt && link.certainty.is_some();
            link.cause
                .fact()
                .filter(|file| is_followed && file.kind == EventKind::FileCreated)
        });
        command.is_hostile()
            || command.signs.contains(&Sign::CallsHome)
            || runs_download
            || is_chosen_by_client
            || programs.any(|file| self.is_work_within(file, depth - 1))
    }
}
