//! Warns of secrets that could reach a log. A playbook's text is published, and a run's inputs appear in the log, the
//! audit and every operator's screen. Secrets belong in the files that named connections read.

use expr::document::{ReadFields, find_secrets, is_secret_name};
use expr::yaml::{Data, Node};

use super::Compiler;

impl Compiler {
    /// Inputs that ask for secrets, and secrets that stand in the text.
    pub(super) fn secrets(&mut self, root: &Node) {
        let Data::Map(fields) = &root.data else { return };
        for (key, node) in fields {
            match (key.name.as_str(), &node.data) {
                ("inputs", Data::Map(inputs)) => {
                    for (input, declared) in inputs {
                        // A flag, such as whether to reset a password, is not a secret.
                        let is_flag = matches!(declared.get("type").map(|node| &node.data), Some(Data::Text(kind)) if kind == "bool");
                        if is_secret_name(&input.name) && !is_flag {
                            self.problem(
                                "W0403",
                                input.place,
                                format!("input `{}` asks for a secret, but the inputs of a run are logged and shown", input.name),
                                "store the secret in a file for a connection, and name the connection in the playbook",
                            );
                        }
                        self.secret_texts(declared);
                    }
                }
                _ => self.secret_texts(node),
            }
        }
    }

    fn secret_texts(&mut self, node: &Node) {
        for place in find_secrets(node) {
            self.problem(
                "W0403",
                place,
                "this looks like a secret, and anyone who can read the playbook or its runs can see it",
                "replace the secret, because it is now exposed; store the new one in a file for a connection",
            );
        }
    }
}
