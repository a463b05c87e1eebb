//! The first page of the help: the commands in groups, by task. clap itself has only one list of commands.

use clap::Command;

struct Group {
    title: &'static str,
    /// Separated by blanks. A command that this build lacks is left out.
    commands: &'static str,
    examples: &'static [&'static str],
}

const GROUPS: [Group; 8] = [
    Group {
        title: "Look at hosts",
        commands: "check ps ls cat get collect query hunt evidence",
        examples: &[
            "ps web-2",
            "query sockets --all --group-by port,exe",
            "hunt iocs.csv",
        ],
    },
    Group {
        title: "Contain and remove",
        commands: "isolate kill block do active lift action stop",
        examples: &["isolate web-2 --ttl 4h", "action describe host.isolate"],
    },
    Group {
        title: "Follow the response",
        commands: "ui results run approval alert incident hold retention audit",
        examples: &["run show last", "run list --host web-2 --since 2h"],
    },
    Group {
        title: "Automate",
        commands: "playbook trigger report constant allowlist ruleset explain",
        examples: &["playbook publish contain.yaml"],
    },
    Group {
        title: "Connect other systems",
        commands: "event source hook mapping connection integration mcp",
        examples: &["hook create wazuh --mapping wazuh"],
    },
    Group {
        title: "Decide who may do what",
        commands: "auth session user role policy operator program",
        examples: &["user grant bob responder --scope site=berlin"],
    },
    Group {
        title: "Run the cluster",
        commands: "status doctor agent enroll-token cluster coordinator ca",
        examples: &["agent list"],
    },
    Group {
        title: "Get started",
        commands: "up down init demo completions",
        examples: &["up"],
    },
];

/// Replaces the list of commands in the help.
pub fn grouped(root: Command) -> Command {
    let (heading, mut groups) = (*root.get_styles().get_header(), String::new());
    for group in &GROUPS {
        let members = group.commands.split(' ').filter_map(|name| {
            let about = root.find_subcommand(name)?.get_about().cloned();
            Some(Command::new(name).about(about.unwrap_or_default()))
        });
        // clap aligns and wraps the lines.
        let mut list = Command::new("")
            .disable_help_subcommand(true)
            .help_template("{subcommands}")
            .subcommands(members);
        groups += &format!(
            "{heading}{}:{heading:#}\n{}",
            group.title,
            list.render_help().ansi()
        );
        groups.extend(group.examples.iter().map(|line| format!("    $ cordon {line}\n")));
        groups.push('\n');
    }
    root.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}\
         `cordon COMMAND --help` says more. Ids can be short, or `last`.\n\n\
         {heading}Options:{heading:#}\n{{options}}{{after-help}}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(feature = "demo")]
    fn help_has_each_command_in_one_group() {
        let root = crate::command();
        let visible = root.get_subcommands().filter(|command| !command.is_hide_set());
        let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS
            .iter()
            .flat_map(|group| group.commands.split(' '))
            .collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
    }

    #[test]
    fn help_has_valid_examples() {
        for line in GROUPS.iter().flat_map(|group| group.examples) {
            let words = ["cordon"].into_iter().chain(line.split(' '));
            if let Err(error) = crate::command().try_get_matches_from(words) {
                panic!("{line}\n{error}");
            }
        }
    }
}
