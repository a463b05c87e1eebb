//! The nodes and the edges of the graph.

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{self, Inferred, Recorded};

use crate::facts::{Fact, HostId};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Node<'a> {
    /// A login, a run of a job, a process, a command, a request or a version of a file.
    Fact(&'a Fact),
    /// Something that runs for long, and serves many.
    Service(HostId, Service<'a>),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service<'a> {
    Unit(&'a str),
    Container(&'a str),
    /// Whatever runs under this account without a login, if its unit is not known.
    Account(&'a str),
}

/// What a fact goes back to.
#[derive(Clone, Copy)]
pub struct Link<'a> {
    pub cause: Node<'a>,
    pub reason: Reason,
    /// None: the cause is only a candidate, and the walk does not follow it.
    pub certainty: Option<Certainty>,
}

/// The questions that links answer. A fact has at most one followed actor and one followed request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Who did it?
    Actor,
    /// Which request made a service do it?
    Request,
    /// Which file, key or account made it possible?
    Means,
}

/// Why two nodes belong together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Session,
    Terminal,
    Multiplexer,
    Parent,
    Process,
    Ports,
    Cgroup,
    OnlyOneAble,
    WasThere,
    HistoryBlock,
    SameCommand,
    NamesIt,
    PartOfChange,
    StartsIt,
    BothEnds,
    NamesHost,
    SameKey,
    SameAccount,
    OnlyOddOne,
    Erased,
    Proxied,
    // The reasons for a request, the strongest first.
    Serves,
    Uploads,
    CallsPlantedPage,
    CallsItFirst,
    KnownClient,
    LooksLikeExploit,
    Recurs,
    OnlyRequest,
    NearRequest,
    RunsIt,
    OpensIt,
    // The reasons for which a walk starts, and for which two trails are one intruder's.
    Alert,
    NearAlert,
    SameVisitor,
    SameAddress,
    SameCredential,
    NobodyElse,
}

impl<'a> Node<'a> {
    pub fn fact(self) -> Option<&'a Fact> {
        match self {
            Node::Fact(fact) => Some(fact),
            Node::Service(..) => None,
        }
    }

    pub fn login(self) -> Option<&'a Fact> {
        self.fact().filter(|fact| fact.kind == EventKind::Login)
    }

    pub fn is_service(self) -> bool {
        matches!(self, Node::Service(..))
    }

    pub fn host(self) -> HostId {
        match self {
            Node::Fact(fact) => fact.host,
            Node::Service(host, _) => host,
        }
    }
}

impl<'a> From<&'a Fact> for Node<'a> {
    fn from(fact: &'a Fact) -> Node<'a> {
        Node::Fact(fact)
    }
}

impl Reason {
    /// A link that rests on an identifier which an ordinary user cannot forge.
    pub(super) fn recorded<'a>(self, cause: impl Into<Node<'a>>) -> Vec<Link<'a>> {
        self.links([cause], Some(Recorded))
    }

    /// A link that rests on several circumstances which fit only this cause.
    pub(super) fn inferred<'a>(self, cause: impl Into<Node<'a>>) -> Vec<Link<'a>> {
        self.links([cause], Some(Inferred))
    }

    pub(super) fn links<'a>(
        self,
        causes: impl IntoIterator<Item = impl Into<Node<'a>>>,
        certainty: Option<Certainty>,
    ) -> Vec<Link<'a>> {
        causes
            .into_iter()
            .map(|cause| Link {
                cause: cause.into(),
                reason: self,
                certainty,
            })
            .collect()
    }

    pub fn role(self) -> Role {
        match self {
            Reason::RunsIt | Reason::OpensIt => Role::Means,
            _ if (Reason::Serves..=Reason::NearRequest).contains(&self) => Role::Request,
            _ => Role::Actor,
        }
    }

    /// Each must read well in both directions, from the cause and from the effect.
    pub fn words(self) -> &'static str {
        match self {
            Reason::Session => "both have the same session id",
            Reason::Terminal => "both have the same terminal at that time",
            Reason::Multiplexer => {
                "the window of tmux or screen has the account of that login, which was the latest"
            }
            Reason::Parent => "one process started the other",
            Reason::Process => "the recorder saw that process do it",
            Reason::Ports => "both ends of the connection have the same addresses and ports",
            Reason::Serves => "the service was serving that connection, and no other",
            Reason::Cgroup => "both are in the same unit or container",
            Reason::OnlyOneAble => "nothing else is known to have had that account's rights then",
            Reason::WasThere => "it had the rights for it at that time",
            Reason::HistoryBlock => "the line is in that login's part of the shell history",
            Reason::SameCommand => "both record the same command",
            Reason::NamesIt => "the command names what changed at that time",
            Reason::PartOfChange => "such a change of an account or a package writes such files",
            Reason::StartsIt => "the program was started right after it was written",
            Reason::BothEnds => "both hosts record the connection, and no other one fits",
            Reason::NamesHost => "the command names the host that was reached at that time",
            Reason::SameKey => "the key that was used was in its hands at that time",
            Reason::SameAccount => {
                "only one login on the source host had the same account, and it is not known to be usual"
            }
            Reason::OnlyOddOne => "nothing else on the source host was both unusual and able to connect",
            Reason::Erased => "the command names a host whose records of that time were erased",
            Reason::Proxied => "the proxy logged the same request in the same second",
            Reason::Uploads => "the request names the file that appeared at that moment",
            Reason::CallsPlantedPage => "a planted page was called at that moment",
            Reason::CallsItFirst => {
                "the client was there when the page appeared, and was the first to call it"
            }
            Reason::KnownClient => "the client was there at that moment, and other evidence has its address",
            Reason::LooksLikeExploit => "a new client sent a request like an exploit at that moment",
            Reason::Recurs => "the requests of one new client accompany several such events",
            Reason::OnlyRequest => "only one request sent data when the page appeared, and its client is new",
            Reason::NearRequest => "the request came at that moment",
            Reason::RunsIt => "the file that was written is what runs",
            Reason::OpensIt => "the login used the key or the account that was just added or read",
            Reason::Alert => "the trace starts from something that it names",
            Reason::NearAlert => "it was there at the time, and behaves like an intruder",
            Reason::SameVisitor => "both logins have the same account and address",
            Reason::SameAddress => "both have the same foreign address",
            Reason::SameCredential => {
                "it uses a credential that the intruder has, and behaves like an intruder"
            }
            Reason::NobodyElse => "it is unusual, the intruder was there, and nobody else explains it",
        }
    }
}
