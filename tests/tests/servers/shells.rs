//! The completion scripts in zsh and fish. `all/lists.rs` has bash, with a cluster.

use std::process::Command;

use crate::support::executable;

/// What a script prints, in a folder with `cordon` and the file `iocs.csv`.
fn run(shell: &str, script: &str) -> String {
    let home = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(executable(), home.path().join("cordon")).unwrap();
    std::fs::write(home.path().join("iocs.csv"), "").unwrap();
    let output = Command::new("timeout")
        .args(["60", shell, "-c", script])
        .env_clear()
        .env("PATH", format!("{}:/usr/bin:/bin", home.path().display()))
        .env("TERM", "xterm")
        .env("HOME", home.path())
        .current_dir(home.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn shells_complete_commands_playbooks_and_files() {
    for (typed, whole) in [
        ("run time", "run timeline"),
        ("run start library:un-", "run start library:un-isolate"),
        ("hunt ioc", "hunt iocs.csv"),
    ] {
        let offered = run(
            "fish",
            &format!("cordon completions fish | source; complete -C 'cordon {typed}'"),
        );
        assert_eq!(offered.split(['\t', '\n']).next(), whole.rsplit(' ').next());

        // Presses the tab key, then goes to the start of the line and prints it instead of running it.
        let keys = format!(r"cordon {typed}\t; echo\C-aprintf %s+ ");
        let script = format!(
            "zmodload zsh/zpty; zpty z zsh -fi
             zpty -w z 'bindkey -e; autoload compinit; compinit -Du; source <(cordon completions zsh); echo $((6 * 7))up'
             zpty -r z seen '*42up*'; zpty -w z $'{keys}'; zpty -r z seen $'*cordon+*\\n'; print -r -- $seen"
        );
        let seen = run("zsh", &script);
        assert!(
            seen.contains(&format!("cordon+{}+", whole.replace(' ', "+"))),
            "{seen:?}"
        );
    }
}
