use sha2::{Digest as _, Sha256};

use super::*;
use crate::Survey;

/// A compromised host, if one of these files of `/opt/shop` has `evil` in it. The content `->` makes a link.
fn shop(files: &[(&str, &str)]) -> Inventory {
    let check = CHECKS.iter().find(|check| check.name() == "odd-file").unwrap();
    let files = BTreeMap::from_iter(
        files
            .iter()
            .map(|(name, content)| (format!("/opt/shop/{name}"), *content)),
    );
    let (mut survey, mut inventory) = (Survey::default(), host(&[]));
    for (path, content) in &files {
        let row = json!({
            "path": path, "sha256": hex::encode(Sha256::digest(content)), "application": "/opt/shop", "role": "code",
            "provenance": "unowned", "type": if *content == "->" { "symlink" } else { "regular" },
        });
        survey.add(&row);
        if content.contains("evil") {
            let sign = check.describe(&row, None);
            survey.add_sign(check, &row, &sign);
            inventory.matches.push(sign);
            inventory.matches.extend(with_root("a").matches);
        } else if path.contains("/release/") {
            inventory.matches.extend(host(&[("other-program", row)]).matches);
        }
    }
    let locate = |_: &Value, content: &[u8]| content.windows(4).position(|word| word == b"evil");
    inventory.originals = survey.finish(&[], |path| Some(files[path].into()), locate);
    inventory
}

/// The advice for the application, after these files were written to it.
fn advised(written: &[(&str, &str)]) -> Vec<String> {
    let accepted = [
        ("app.js", "site(1);\n"),
        ("cart.js", "load('plugin');\n"),
        ("local.js", "->"),
    ];
    let judged = judge(
        &[shop(&accepted)],
        &[shop(&[&accepted[..], written].concat())],
        false,
    );
    let commands = grouped(&judged.findings)
        .flat_map(crate::on_host::of_group)
        .map(|command| {
            let start = command.find("head -c").or(command.find("rm -f")).unwrap();
            command[start..].split(" &&").next().unwrap().to_owned()
        });
    let all = advice(&judged).into_iter().chain(commands);
    Vec::from_iter(
        all.filter(|one| one.contains('/'))
            .map(|one| one.replace("/opt/shop/", "")),
    )
}

#[test]
fn restoration_cuts_only_what_the_baseline_proves_inserted() {
    assert_eq!(
        advised(&[("app.js", "site(1, evil());\n")]),
        ["head -c 6 ../app.js"]
    );
    assert_eq!(advised(&[("app.js", "site(2, evil());\n")]), [""; 0]);
}

#[test]
fn restoration_takes_a_new_file_unless_something_may_need_it() {
    assert_eq!(
        advised(&[("lib/plugin.js", "evil();")]),
        ["Quarantine lib/plugin.js"]
    );
    assert_eq!(advised(&[("x.js", "evil();")]), ["Quarantine x.js"]);
    assert_eq!(
        advised(&[("x.js", "evil();"), ("lib/a.js", "load('../x');")]),
        [""; 0]
    );
    assert_eq!(advised(&[("local.js", "evil();")]), [""; 0]);
    assert_eq!(advised(&[("v2/index.php", "evil();")]), [""; 0]);
}

#[test]
fn restoration_removes_a_reference_before_its_file() {
    let written = [("a.js", "evil();"), ("app.js", "site(1);\nevil('./a');\n")];
    assert_eq!(advised(&written), ["head -c 9 ../app.js", "rm -f a.js"]);
}

#[test]
fn restoration_leaves_what_came_with_a_release() {
    let names = Vec::from_iter((0..6).map(|number| format!("release/{number}.js")));
    let mut written = Vec::from_iter(names.iter().map(|name| (name.as_str(), "site();")));
    written.push(("app.js", "site(1, evil());\n"));
    assert_eq!(advised(&written), [""; 0]);
}

#[test]
fn restoration_of_a_doubtful_sign_needs_a_compromised_host() {
    let mut now = shop(&[("app.js", "site();evil();")]);
    now.matches.retain(|found| found.table == "files");
    let judged = judge(&[shop(&[("app.js", "site();")])], &[now], false);
    assert_eq!(judged.findings[0].r#match.on_host, None);
}

#[test]
fn restoration_ends_the_sign_of_a_rewritten_library() {
    let check = Check::parse(include_str!(
        "../../../../../../library/checks/changed-dependency.yaml"
    ))
    .unwrap();
    let library = |sha256: &str, integrity: &str| {
        let row = json!({"path": "/a/b.js", "application": "/a", "role": "code", "sha256": sha256, "integrity": integrity});
        let (mut survey, mut inventory) = (Survey::default(), host(&[]));
        survey.add(&row);
        if check.holds(&row).unwrap() {
            inventory.matches.push(check.describe(&row, None));
            survey.add_sign(&check, &row, &inventory.matches[0]);
        }
        inventory.originals = survey.finish(&[], |_| None, |_, _| None);
        inventory
    };
    let signs = |sha256| {
        judge(&[library("a", "intact")], &[library(sha256, "changed")], false)
            .findings
            .len()
    };
    assert_eq!([signs("a"), signs("b")], [0, 1]);
}
