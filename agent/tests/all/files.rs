//! `file.*` and `host.info` on real folders.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run, run_in};

const ABC_SHA256: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

fn write(root: &Path, name: &str, content: &str) {
    let path = root.join(name);
    std::fs::create_dir_all(path.parent().expect("has one")).expect("made");
    std::fs::write(path, content).expect("written");
}

/// The last parts of the paths of a listing, sorted.
fn names(listing: &Value) -> Vec<String> {
    let mut names: Vec<String> = listing
        .as_array()
        .expect("a list")
        .iter()
        .map(|item| {
            item["path"]
                .as_str()
                .expect("text")
                .rsplit('/')
                .next()
                .expect("a name")
                .to_owned()
        })
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn host_info_fits_its_schema() {
    let output = run_in("host.info", &[], json!({})).await;
    assert!(
        output["memory_bytes"].as_u64() > Some(0) && output["boot_id"].as_str().map(str::len) == Some(36)
    );
}

#[tokio::test]
async fn a_condition_on_the_path_searches_that_path() {
    let folder = tempfile::tempdir().expect("a folder");
    write(folder.path(), "deep/there", "abc");
    let paths = ["deep/there", "deep/absent"].map(|name| folder.path().join(name));
    let output = run_in(
        "host.query",
        &[folder.path()],
        json!({"table": "files", "equals": {"path": paths}}),
    )
    .await;
    assert_eq!(names(&output["rows"]), ["there"]);
}

#[tokio::test]
async fn find_by_glob_size_age_and_hash() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    write(root, "docs/a.locked", "abc");
    write(root, "docs/deep/b.locked", "bigger than abc");
    write(root, "docs/readme", "abc");
    write(root, "skip/c.locked", "abc");
    let old = std::fs::File::options()
        .write(true)
        .open(root.join("docs/readme"))
        .expect("opens");
    old.set_modified(std::time::SystemTime::UNIX_EPOCH).expect("set");

    let find = |mut parameters: Value| {
        parameters["roots"] = json!([root]);
        async move { run_in("file.find", &[root], parameters).await }
    };
    let output = find(json!({"globs": ["*.locked"], "exclude": ["skip"]})).await;
    assert_eq!(names(&output["matches"]), ["a.locked", "b.locked"]);
    assert_eq!(
        names(&find(json!({"globs": ["docs/*"]})).await["matches"]),
        ["a.locked", "readme"]
    );
    assert_eq!(
        names(&find(json!({"size_min": "4B"})).await["matches"]),
        ["b.locked"]
    );
    // The old mtime of `readme` hides nothing: its ctime is new.
    assert_eq!(find(json!({"older_than": "1d"})).await["matches"], json!([]));
    tokio::time::sleep(std::time::Duration::from_millis(5)).await;
    assert_eq!(
        names(&find(json!({"older_than": "1ms", "size_max": 3})).await["matches"]),
        ["a.locked", "c.locked", "readme"]
    );
    assert_eq!(
        names(&find(json!({"newer_than": "1d", "size_max": 3})).await["matches"]),
        ["a.locked", "c.locked", "readme"]
    );
    let hashed = find(json!({"sha256": [ABC_SHA256]})).await;
    assert_eq!(names(&hashed["matches"]), ["a.locked", "c.locked", "readme"]);
    assert_eq!(hashed["matches"][0]["sha256"], ABC_SHA256);
    let cut = find(json!({"max_matches": 1})).await;
    assert_eq!(
        (cut["matches"].as_array().map(Vec::len), &cut["truncated"]),
        (Some(1), &json!(true))
    );
}

/// Runs an action that must end `incomplete`. Gives its message, and what it found all the same.
async fn incomplete(action: &str, roots: &[&Path], parameters: Value) -> (String, Value) {
    let surroundings = environment(roots, &Arc::new(Shelf::default()));
    let error = run(action, context(surroundings, parameters))
        .await
        .expect_err("it could not look at everything");
    assert_eq!((error.code, error.uncertain), ("incomplete", false));
    (error.message, error.output)
}

#[tokio::test]
async fn what_was_named_and_not_looked_at_fails_unless_it_may_be_missing() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    write(root, "mine/a", "abc");
    write(root, "theirs/b", "abc");
    let (mine, theirs, absent) = (root.join("mine"), root.join("theirs"), root.join("absent"));
    let (here, there) = (mine.join("a"), theirs.join("b"));

    for (named, why) in [
        (&absent, "is not there"),
        (&theirs, "outside of this host's policy"),
    ] {
        let allowed = [&*mine, &*absent];
        let mut find = json!({"roots": [mine, named]});
        let (message, output) = incomplete("file.find", &allowed, find.clone()).await;
        assert!(
            message.contains(why) && message.contains("missing: allow"),
            "{message}"
        );
        assert_eq!(names(&output["matches"]), ["a"], "what was found is not lost");
        find["missing"] = json!("allow");
        let output = run_in("file.find", &allowed, find).await;
        assert_eq!(output["errors"].as_array().map(Vec::len), Some(1));
    }
    let (message, output) = incomplete("file.hash", &[&mine], json!({"paths": [here, there]})).await;
    assert!(message.contains("theirs/b"), "{message}");
    assert_eq!(names(&output["files"]), ["a"]);

    let collect = json!({"paths": [here, absent], "max_bytes": "1KiB"});
    let (_, output) = incomplete("file.collect", &[root], collect).await;
    assert_eq!(names(&output["files"]), ["a"]);
    let roots = json!({"roots": [absent], "globs": ["*"], "max_bytes": "1KiB"});
    incomplete("file.collect", &[root], roots).await;
    // Two files, and none of them fits: that is not "collected", whatever may be missing.
    let tight = json!({"roots": [root], "globs": ["*"], "max_bytes": "2B", "missing": "allow"});
    let (message, _) = incomplete("file.collect", &[root], tight).await;
    assert!(message.contains("2 file(s)"), "{message}");
}

#[tokio::test]
async fn what_was_found_is_what_is_copied_whatever_its_name() {
    let folder = tempfile::tempdir().expect("a folder");
    for name in [
        &b"r\xe9sum\xe9.sh"[..],
        b"two\nlines",
        b"-rf",
        b"100%25 {a,b} [x]*?",
    ] {
        std::fs::write(folder.path().join(OsStr::from_bytes(name)), name).expect("written");
    }
    let found = run_in("file.find", &[], json!({"roots": [folder.path()]})).await;
    let found = found["matches"].as_array().expect("a list").iter();
    let paths: Vec<Value> = found
        .map(|found| match &found["path_base64"] {
            Value::Null => found["path"].clone(),
            exact => json!({"path": found["path"], "path_base64": exact}),
        })
        .collect();
    let shelf = Arc::new(Shelf::default());
    let parameters = json!({"paths": paths, "max_bytes": "1KiB"});
    let output = run("file.collect", context(environment(&[], &shelf), parameters)).await;
    assert_eq!(
        output.expect("all are there")["files"].as_array().map(Vec::len),
        Some(4)
    );
    for (path, content) in shelf.taken.lock().expect("not poisoned").iter() {
        assert!(path.ends_with(content), "{path:?}");
    }
    assert_eq!(
        run_in("file.hash", &[], json!({"paths": paths})).await["errors"],
        json!([])
    );
}

#[tokio::test]
async fn many_matches_are_listed_in_evidence() {
    let folder = tempfile::tempdir().expect("a folder");
    for number in 0..2000 {
        write(
            folder.path(),
            &format!("a-rather-long-name-of-a-file-{number:05}"),
            "",
        );
    }
    let shelf = Arc::new(Shelf::default());
    let parameters = json!({"roots": [folder.path()], "max_matches": 1999});
    let output = run("file.find", context(environment(&[], &shelf), parameters))
        .await
        .expect("succeeds");
    assert_eq!(
        (&output["truncated"], &output["whole_list"]["entries"]),
        (&json!(true), &json!(1999))
    );
    let taken = shelf.taken.lock().expect("not poisoned");
    let lines: Vec<Value> = taken[0]
        .1
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.is_empty())
        .map(|line| serde_json::from_slice(line).expect("JSON"))
        .collect();
    assert_eq!(lines.len(), 1999);
    assert_eq!(lines[0], output["matches"][0]);
}

#[tokio::test]
async fn names_that_are_no_text_are_found_exactly() {
    let folder = tempfile::tempdir().expect("a folder");
    let name = OsStr::from_bytes(b"odd-\xff");
    std::fs::write(folder.path().join(name), b"abc").expect("written");
    let output = run_in("file.find", &[], json!({"roots": [folder.path()], "hash": true})).await;
    let found = &output["matches"][0];
    assert!(found["path"].as_str().expect("text").ends_with("odd-\\xff"));
    let exact = base64::Engine::decode(
        &base64::engine::general_purpose::STANDARD,
        found["path_base64"].as_str().expect("there"),
    );
    assert_eq!(
        exact.expect("base64"),
        folder.path().join(name).as_os_str().as_bytes()
    );
    assert_eq!(found["sha256"], ABC_SHA256);
}

#[tokio::test]
async fn link_to_a_wanted_file_outside_the_search_is_a_gap() {
    let folder = tempfile::tempdir().expect("a folder");
    write(folder.path(), "www/index.php", "abc");
    write(folder.path(), "shell", "abc");
    let root = folder.path().join("www");
    for (link, target) in [
        ("out.php", "../shell"),
        ("out.txt", "../shell"),
        ("in.php", "index.php"),
        ("in.log", "index.php"),
        ("dangling.php", "../none"),
    ] {
        symlink(target, root.join(link)).expect("linked");
    }
    // The target of `in.log` is beneath the root, but its name does not fit.
    for (glob, link) in [("*.php", "out.php"), ("*.log", "in.log")] {
        let gaps = json!([{"path": root.join(link), "code": "link_outside"}]);
        let mut with = json!({"roots": [root], "globs": [glob], "missing": "allow"});
        assert_eq!(run_in("file.find", &[], with.clone()).await["errors"], gaps);
        with["max_bytes"] = 1000.into();
        assert_eq!(run_in("file.collect", &[], with).await["skipped"], gaps);
    }
}

#[tokio::test]
async fn glob_that_misses_the_file_that_it_names_is_a_gap() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    write(root, "usr/bin/implant", "abc");
    write(root, "copy[1]", "abc");
    symlink("usr/bin", root.join("bin")).expect("linked");
    symlink("usr", root.join("current")).expect("linked");
    for (glob, gap) in [
        ("ROOT/bin/implant", Some(("bin", "link_outside"))),
        (
            "{ROOT/none,/elsewhere}/implant",
            Some(("/elsewhere/implant", "outside_roots")),
        ),
        ("/**/absent", Some(("/**/absent", "partly_outside_roots"))),
        ("bin/*", Some(("bin", "link_outside"))),
        ("**/current/*/implant", Some(("current", "link_outside"))),
        ("ROOT/usr", Some(("usr", "glob_is_folder"))),
        ("ROOT/copy[1]", Some(("copy[1]", "glob_not_escaped"))),
        ("ROOT/usr/", None),
        ("ROOT/**/imp*", None),
        ("**/bin/implant", None),
        ("implant", None),
    ] {
        let glob = glob.replace("ROOT", &root.to_string_lossy());
        let found = run_in("file.find", &[], json!({"roots": [root], "globs": [glob]})).await;
        let gaps = Vec::from_iter(gap.map(|(path, code)| json!({"path": root.join(path), "code": code})));
        assert_eq!(found["errors"], json!(gaps), "{glob}");
        assert_eq!(found["matches"][0].is_object(), gap.is_none(), "{glob}");
    }
}

#[tokio::test]
async fn exact_path_is_found_as_it_was_written() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    write(root, "usr/bin/sh", "abc");
    symlink("usr/bin", root.join("bin")).expect("linked");
    for (path, kind) in [
        ("bin/sh", "regular"),
        ("bin", "symlink"),
        ("usr/", "directory"),
        ("usr/bin/sh", "regular"),
    ] {
        let path = root.join(path);
        for (searched, depth) in [(path.as_path(), 0), (root, 3)] {
            let with =
                json!({"table": "files", "paths": [searched], "depth": depth, "equals": {"path": [path]}});
            let rows = &run_in("host.query", &[root], with).await["rows"];
            assert_eq!(
                json!([rows[0]["path"], rows[0]["type"], rows[1]]),
                json!([path, kind, null])
            );
        }
    }
    let too_deep = root.join("usr/bin/sh");
    let with = json!({"table": "files", "paths": [root], "equals": {"path": [too_deep]}});
    assert_eq!(
        run_in("host.query", &[root], with).await["gaps"],
        json!([{"path": too_deep, "code": "outside_roots"}])
    );
}

#[tokio::test]
async fn the_policy_is_never_left() {
    let folder = tempfile::tempdir().expect("a folder");
    write(folder.path(), "mine/a", "abc");
    write(folder.path(), "theirs/b", "abc");
    let mine = folder.path().join("mine");
    symlink("../theirs/b", mine.join("link")).expect("linked");
    let theirs = folder.path().join("theirs");

    // Wider than the policy: narrowed. Beside it: left out. Both are told.
    let roots = json!({"roots": [folder.path(), theirs], "missing": "allow"});
    let output = run_in("file.find", &[&mine], roots).await;
    assert_eq!(names(&output["matches"]), ["a"]);
    assert_eq!(
        output["errors"],
        json!([
            {"path": folder.path(), "code": "partly_outside_policy"},
            {"path": theirs, "code": "outside_policy"},
            {"path": mine.join("link"), "code": "link_outside"}
        ])
    );

    let paths = json!([
        mine.join("a"),
        mine.join("link"),
        theirs.join("b"),
        mine.join("../theirs/b")
    ]);
    let output = run_in("file.hash", &[&mine], json!({"paths": paths, "missing": "allow"})).await;
    assert_eq!(names(&output["files"]), ["a"]);
    let codes: Vec<&str> = output["errors"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|error| error["code"].as_str())
        .collect();
    assert_eq!(codes, ["symlink", "outside_policy", "invalid_path"]);
}

#[tokio::test]
async fn collect_takes_what_fits_and_names_what_it_leaves() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    write(root, "a.txt", "abc");
    write(root, "b.txt", "a longer text that does not fit");
    write(root, "c.txt", "cd");
    symlink("a.txt", root.join("link")).expect("linked");
    let shelf = Arc::new(Shelf::default());
    let parameters = json!({
        "paths": [root.join("a.txt"), root.join("b.txt"), root.join("link"), root.join("absent")],
        "roots": [root], "globs": ["*.txt"], "max_bytes": "10B", "missing": "allow",
    });
    let output = run("file.collect", context(environment(&[root], &shelf), parameters))
        .await
        .expect("succeeds");
    assert_eq!(names(&output["files"]), ["a.txt", "c.txt"]);
    assert_eq!(
        output["files"][1]["sha256"], ABC_SHA256,
        "the smallest goes first"
    );
    assert_eq!(
        (&output["total_bytes"], &output["truncated"]),
        (&json!(5), &json!(true))
    );
    let skipped: Vec<(String, &str)> = output["skipped"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|item| {
            (
                names(&json!([item]))[0].clone(),
                item["code"].as_str().expect("text"),
            )
        })
        .collect();
    let told = |name: &str, code| skipped.contains(&(name.to_owned(), code));
    assert!(
        told("b.txt", "over_limit") && told("link", "symlink") && told("absent", "not_found"),
        "{skipped:?}"
    );
    assert_eq!(shelf.taken.lock().expect("not poisoned").len(), 2);
}

#[tokio::test]
async fn an_action_that_is_not_there_is_refused_by_name() {
    let surroundings = environment(&[], &Arc::new(Shelf::default()));
    let error = agent::actions::run("host.dance", context(surroundings, json!({})))
        .await
        .expect_err("no such action");
    assert_eq!(error.code, "not_implemented");
    assert!(
        error.message.contains("host.dance") && error.message.contains("file.find"),
        "{error}"
    );
}
