//! Whether a stack of PAM can let anybody in, by the rules of pam.conf(5). No module is loaded.

use super::lines::{self, Joining, before_lone_backslash, first_word, is_hash_comment};

/// Deeper includes are a loop.
const INCLUDES_MAX: usize = 8;

const JOINING: Joining = Joining {
    is_comment: is_hash_comment,
    continued: before_lone_backslash,
    is_blank: true,
    skips_comments: true,
};

/// The files of one system.
pub(crate) struct Pam<'a> {
    /// The text of a service's file. None: there is no such file.
    pub read: &'a dyn Fn(&str) -> Option<String>,
    pub has_module: &'a dyn Fn(&str) -> bool,
}

/// A line of a stack, with what its module answers to a rightful user.
struct Rule {
    control: String,
    answer: &'static str,
}

impl Pam<'_> {
    /// Whether a service's stack of this type succeeds if every module does, except `pam_deny` and those that are missing.
    pub fn admits(&self, service: &str, kind: &str) -> bool {
        succeeds(&self.rules(service, kind, 0))
    }

    fn rules(&self, file: &str, wanted: &str, depth: usize) -> Vec<Rule> {
        let required = |answer| Rule {
            control: "required".to_owned(),
            answer,
        };
        let Some(text) = (self.read)(file).filter(|_| depth < INCLUDES_MAX) else {
            return vec![required("system_err")];
        };
        let mut rules = Vec::new();
        for line in lines::joined(&text, JOINING) {
            let (kind, rest) = first_word(&line.content);
            let (control, rest) = match rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                Some((control, rest)) => (control, rest.trim_ascii_start()),
                None => first_word(rest),
            };
            let (control, module) = (control.to_owned(), first_word(rest).0);
            if kind == "@include" {
                rules.extend(self.rules(&control, wanted, depth + 1));
            } else if kind.trim_start_matches('-').eq_ignore_ascii_case(wanted) {
                match control.as_str() {
                    "include" => rules.extend(self.rules(module, wanted, depth + 1)),
                    "substack" if succeeds(&self.rules(module, wanted, depth + 1)) => {
                        rules.push(required("success"));
                    }
                    "substack" => rules.push(required("auth_err")),
                    _ => rules.push(Rule {
                        control,
                        answer: match module {
                            _ if !(self.has_module)(module) => "module_unknown",
                            _ if module.ends_with("pam_deny.so") => "auth_err",
                            _ => "success",
                        },
                    }),
                }
            }
        }
        rules
    }
}

fn succeeds(rules: &[Rule]) -> bool {
    let (mut verdict, mut at) = (None, 0);
    while let Some(rule) = rules.get(at) {
        at += 1;
        match rule.action() {
            "ignore" => {}
            "reset" => verdict = None,
            "die" => return false,
            action @ ("ok" | "done") => {
                verdict = Some(verdict != Some(false) && rule.answer == "success");
                if action == "done" && verdict == Some(true) {
                    break;
                }
            }
            action => match action.parse::<usize>() {
                Ok(skipped) => at = at.saturating_add(skipped),
                Err(_) => verdict = Some(false),
            },
        }
    }
    verdict == Some(true)
}

impl Rule {
    fn action(&self) -> &str {
        let pairs = match self.control.to_ascii_lowercase().as_str() {
            "required" => "success=ok default=bad",
            "requisite" => "success=ok default=die",
            "sufficient" => "success=done default=ignore",
            "optional" => "success=ok default=ignore",
            _ => &self.control,
        };
        let of = |answer: &str| {
            pairs
                .split_whitespace()
                .find_map(|pair| pair.strip_prefix(answer)?.strip_prefix('='))
        };
        of(self.answer).or_else(|| of("default")).unwrap_or("bad")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stack_admits_unless_a_module_or_a_jump_is_broken() {
        const DEBIAN: &str = "auth requisite pam_deny.so\nauth required pam_permit.so\n";
        for (start, admits) in [
            ("auth [success=1 default=ignore] pam_unix.so", true),
            ("auth [success=2 default=ignore] pam_unix.so", false),
            ("auth [success=1 default=ignore] pam_gone.so", false),
            ("auth optional pam_gone.so\nauth sufficient pam_unix.so", true),
            ("auth required pam_gone.so\nauth sufficient pam_unix.so", false),
            ("session required pam_gone.so\nauth sufficient pam_unix.so", true),
            ("auth substack gone\nauth sufficient pam_unix.so", false),
            ("@include sshd\nauth sufficient pam_unix.so", false),
        ] {
            let pam = Pam {
                read: &|name| match name {
                    "sshd" => Some("@include common-auth".to_owned()),
                    "common-auth" => Some(format!("{start}\n{DEBIAN}")),
                    _ => None,
                },
                has_module: &|name| name != "pam_gone.so",
            };
            assert_eq!(pam.admits("sshd", "auth"), admits, "{start}");
        }
    }
}
