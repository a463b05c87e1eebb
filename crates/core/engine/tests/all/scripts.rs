//! Golden scripts: every file in `scripts/` is lines of input, each followed by its output, and is a test of its name.
//!
//! `UPDATE=1 cargo test -p cordon-engine --test all scripts::NAME` writes the output anew. Review the diff.

#![allow(
    clippy::disallowed_methods,
    reason = "the test reads its scripts; what it tests does not"
)]

use std::path::Path;

use crate::world::World;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts");

macro_rules! scripts {
    ($($name:ident)*) => {
        const FILES: &[&str] = &[$(concat!(stringify!($name), ".txt")),*];
        $(
            #[test]
            fn $name() {
                check(concat!(stringify!($name), ".txt"));
            }
        )*
    };
}

scripts! {
    ask calls cancel children children_doubt children_raced children_retried children_rules children_told
    claims constants continued copies copies_apart enrol events explain expressions failing follow gate_changes gate_labels
    gate_rules gates groups handed_in held hosts in_doubt language late late_settled loops members names narrowed
    out_of_time pause_resume plan plan_hosts plan_items plan_starts probes publish quarantine ransomware
    requests retirement retried_anew retried_denied retries revoke room schedules sessions simple_run succession thresholds
    time timeouts triggered turns unanswered undo undo_again undo_attempts undo_by_host undo_shown waits
}

#[test]
fn every_file_is_listed() {
    let unlisted: Vec<_> = std::fs::read_dir(FOLDER)
        .expect("the folder of scripts")
        .map(|entry| entry.expect("an entry").file_name())
        .filter(|name| !FILES.iter().any(|listed| name == listed))
        .collect();
    assert!(
        unlisted.is_empty(),
        "add {unlisted:?} to `scripts!` in {}",
        file!()
    );
}

fn check(file: &str) {
    let path = Path::new(FOLDER).join(file);
    let text = std::fs::read_to_string(&path).expect("a script");
    let mut world = World::new();
    for line in text.lines() {
        if line.starts_with('#') || line.trim().is_empty() {
            world.out.push_str(line);
            world.out.push('\n');
        } else if let Some(input) = line.strip_prefix("> ") {
            // Shown if the next line panics.
            let before = world.out.len();
            world.line(input);
            print!("{}", &world.out[before..]);
        }
    }
    if world.out != text {
        let update = std::env::var_os("UPDATE").is_some();
        assert!(update, "{}:\n{}", path.display(), difference(&text, &world.out));
        std::fs::write(&path, &world.out).expect("the script can be written");
    }
}

fn difference(expected: &str, got: &str) -> String {
    let at = expected
        .lines()
        .zip(got.lines())
        .take_while(|(a, b)| a == b)
        .count();
    let from = |text: &str| text.lines().skip(at).take(6).collect::<Vec<_>>().join("\n    ");
    format!(
        "  line {}: expected\n    {}\n  got\n    {}",
        at + 1,
        from(expected),
        from(got)
    )
}
