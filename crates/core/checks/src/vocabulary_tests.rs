//! Ties the patterns in the library's checks to the definitions in `values`.
//!
//! The checks spell their lists out, so that a user's copy of one also runs on an older agent.

#[path = "../../values/tests/examples/mod.rs"]
mod examples;

use serde_json::json;
use values::AddressKind;
use values::path::TEMPORARY_FOLDERS;
use values::script::SHELLS;

use crate::{Check, library};

fn checks<const N: usize>(names: [&str; N]) -> [Check; N] {
    let mut all = library::all();
    names.map(|name| all.remove(all.iter().position(|check| check.name() == name).unwrap()))
}

#[test]
fn examples_agree_with_the_definitions() {
    let positive = |table: &[(&'static str, bool)]| {
        Vec::from_iter(table.iter().filter_map(|(name, holds)| holds.then_some(*name)))
    };
    assert_eq!(positive(examples::FOLDERS), TEMPORARY_FOLDERS);
    assert_eq!(positive(examples::PROGRAMS), SHELLS);
    for (address, kind) in examples::ADDRESSES {
        assert_eq!(AddressKind::of_text(address), Some(*kind), "{address}");
    }
}

#[test]
fn library_checks_know_every_shell() {
    for check in checks(["privileged-tool", "shell-of-server", "shell-on-socket"]) {
        for (name, is_shell) in examples::PROGRAMS {
            let row = json!({
                "exe": format!("/usr/bin/{name}"), "filename": name, "traits": ["setuid"], "ancestors": ["nginx"],
                "protocol": "tcp", "fd": 0,
            });
            assert_eq!(check.holds(&row), Ok(*is_shell), "{}: {name}", check.name());
        }
    }
}

#[test]
fn library_checks_know_every_temporary_folder() {
    let [process, account, key, loose, misplaced] = checks([
        "runs-from-temp",
        "odd-account",
        "key-in-odd-file",
        "loose-program",
        "program-in-odd-place",
    ]);
    for (folder, is_temporary) in examples::FOLDERS {
        let path = format!("{folder}/a");
        let file = json!({"path": path, "role": "code", "traits": ["executable"]});
        let user = json!({"kind": "user", "username": "ann", "uid": 1000, "directory": path});
        let key_row = json!({"kind": "key", "user": "ann", "fingerprint": "a", "path": path});
        let seen = [
            process.holds(&json!({"exe": path, "ancestors": []})).unwrap(),
            loose.holds(&file).unwrap() || misplaced.holds(&file).unwrap(),
            account.holds(&user).unwrap(),
            !account.describe(&user, None).remedies.is_empty(),
            !key.describe(&key_row, None).remedies.is_empty(),
        ];
        assert_eq!(seen, [*is_temporary; 5], "{folder}");
    }
}

#[test]
fn library_checks_know_every_uploaded_script() {
    let [check] = checks(["misplaced-page"]);
    for (name, is_script) in examples::UPLOADS {
        let path = format!("/srv/a/uploads/{name}");
        let row = json!({"role": "code", "application": "/srv/a", "filename": name, "path": path});
        assert_eq!(check.holds(&row), Ok(*is_script), "{name}");
    }
}
