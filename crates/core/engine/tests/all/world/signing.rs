//! Signatures without cryptography: a certificate is its holder's name.

use approval::{Demand, Order, Signer, Statement, Task, Tree, Work};
use engine::command::HostStatus;
use engine::id::{ApprovalId, NodeId};
use engine::state::Signature;
use engine::{Actor, Command};

use super::{World, agent};

const CLUSTER: &str = "cordon.test";

impl World {
    /// The host's agent says that it demands this many signatures.
    pub fn report_demand(&mut self, host: &str, signatures: u32) {
        let status = HostStatus {
            signatures,
            ..HostStatus::default()
        };
        self.report_status(host, status);
    }

    pub(super) fn report_status(&mut self, host: &str, status: HostStatus) {
        let command = Command::Sessions {
            node: NodeId(1),
            opened: Vec::new(),
            closed: Vec::new(),
            facts: Vec::new(),
            statuses: vec![(agent(host), status)],
        };
        self.apply(Actor::Node(NodeId(1)), command);
    }

    /// The acting person's signature of a request, made as `approval approve` makes it.
    pub(super) fn sign(&self, id: ApprovalId, lasts_ms: u64) -> Signature {
        let request = self.state.approval(id).expect("a request");
        let run = self.state.run(&request.run).expect("its run");
        let step = &run.steps[usize::from(request.step)];
        let shared = step
            .shared
            .as_ref()
            .and_then(|shared| shared.parameters.as_deref());
        let tree = Tree::of(request.each_item().map(|item| {
            Task {
                agent: run.agent_of(request.step, item).expect("a host").as_str(),
                item,
                attempt: step.tasks[item as usize].attempt + 1,
                parameters: step.tasks[item as usize]
                    .parameters
                    .as_deref()
                    .or(shared)
                    .expect("parameters"),
            }
        }));
        let work = Work {
            cluster: CLUSTER,
            run: &run.id.to_string(),
            step: &run.declared(request.step).name,
            action: run.kind(request.step).1.expect("an action"),
        };
        let not_after = self.state.now().plus_ms(lasts_ms);
        let statement = Statement::new(work, &tree.root(), not_after.0);
        assert!(self.state.is_statement_about(&statement, request, CLUSTER));
        assert!(!self.state.is_statement_about(&statement, request, "other.test"));
        let Actor::Operator(name) = &self.actor else {
            panic!("only people sign");
        };
        let envelope = statement.seal(name.as_bytes(), |_| Ok::<_, ()>(Vec::new()));
        Signature {
            envelope: envelope.expect("sealed"),
            not_after,
        }
    }

    /// Whose signatures let the host carry out its first assignment, or why it refuses.
    pub fn signers(&self, host: &str) -> String {
        let assigned = &self.state.assignments(&agent(host))[0];
        let order = Order {
            work: Work {
                cluster: CLUSTER,
                run: &assigned.key.task.run.to_string(),
                step: &assigned.step,
                action: &assigned.action,
            },
            task: Task {
                agent: host,
                item: assigned.key.task.item,
                attempt: assigned.key.attempt,
                parameters: &assigned.parameters,
            },
        };
        let demand = Demand {
            accepts_passkeys: false,
            signatures: self
                .state
                .agent(&agent(host))
                .expect("a host")
                .observed
                .signatures,
            revoked: &[],
        };
        let checked = approval::check(
            order,
            &assigned.signatures,
            demand,
            self.state.now().0,
            |envelope, _| {
                let id = String::from_utf8_lossy(&envelope.certificate).into_owned();
                Ok(Signer {
                    is_passkey: false,
                    key_sha256: id.clone(),
                    id,
                })
            },
        );
        checked.map_or_else(|refusal| refusal.to_string(), |permit| permit.signers.join(" "))
    }
}
