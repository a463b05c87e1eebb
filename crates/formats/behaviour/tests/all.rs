//! Tests of the crate's public functions.

#[path = "../../../core/values/tests/examples/mod.rs"]
mod examples;

use behaviour::{Behaviour, Language, redact_variable, shell};
use values::redact;

const LANGUAGES: [(&str, Language); 7] = [
    ("sh", Language::Shell),
    ("php", Language::Php),
    ("python", Language::Python),
    ("js", Language::JavaScript),
    ("other", Language::OtherScript),
    ("settings", Language::Settings),
    ("image", Language::Image),
];

/// Each sample's language, expected behaviour and text.
fn samples() -> impl Iterator<Item = (&'static str, &'static str, String)> {
    let lines = include_str!("samples.txt").lines();
    lines
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(|line| {
            let [language, expected, text] = Vec::from_iter(line.splitn(3, ' ')).try_into().unwrap();
            (language, expected, text.replace('⏎', "\n"))
        })
}

#[test]
fn behaviour_tells_implants_from_their_innocent_look_alikes() {
    let wrong = samples().filter_map(|(name, expected, text)| {
        let seen = match LANGUAGES.iter().find(|(known, _)| *known == name) {
            Some((_, language)) => behaviour::of(*language, text.as_bytes()),
            None => shell::behaviour_of_process(&text),
        };
        let gravest = seen.keys().next().map_or("-", |one| one.as_str());
        (gravest != expected).then(|| format!("{gravest}, expected {expected}: {text}\n"))
    });
    let wrong = String::from_iter(wrong);
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn behaviour_accepts_cut_and_deeply_nested_texts() {
    let mut texts = Vec::new();
    for (_, _, text) in samples() {
        texts.extend(
            (0..text.len())
                .step_by(7)
                .map(|end| text.as_bytes()[..end].to_vec()),
        );
    }
    for part in [
        "$(", "<(", "`", "(", "eval ", "sh -c ", "<<a ", "a=$a$a;", "\"$(", "exec(", "\\", "$'\\x", "é<",
    ] {
        texts.push(part.repeat(2_000).into_bytes());
    }
    texts.push(format!("a='{0}'; {0}", "eval $a;".repeat(100)).into_bytes());
    for text in texts {
        for (_, language) in LANGUAGES {
            // A byte that is not UTF-8 is read as three.
            assert!(
                behaviour::of(language, &text)
                    .values()
                    .all(|at| *at <= 3 * text.len())
            );
        }
    }
}

#[test]
fn shell_names_files_with_their_variables_filled_in() {
    let script = "export DIR=\"$HOME/.nvm\"\n[ -s \"$DIR/nvm.sh\" ] && \\. \"$DIR/nvm.sh\"\ncd ~/app && sudo -u a python3 job.py";
    let named = shell::named(script, Some("/home/ann"));
    assert_eq!(named.sourced, ["/home/ann/.nvm/nvm.sh"]);
    assert_eq!(
        (named.folders, named.run),
        (vec!["/home/ann/app".into()], vec!["/home/ann/app/job.py".into()])
    );
}

#[test]
fn redact_hides_passwords_and_no_code() {
    for text in [
        "mysqldump -u root -pSWORD shop",
        "PGPASSWORD='SWORD a' pg_dump",
        "a --api-token=SWORD --password SWORD",
        "curl -u ann:SWORD -H 'Authorization: Bearer SWORDFISH' redis://:SWORD@db/0",
        "sshpass -p SWORD ssh a",
        r#"curl -su ann:SWORD -d '{"password": "SWORD a"}'"#,
        "docker login -u ann -p SWORD; aws configure set aws_secret_access_key SWORD",
        "mysql -e create user ann identified by 'SWORD'; sqlcmd -P SWORD",
        "smbclient -U ann%SWORD; htpasswd -bc users ann SWORD",
        "zip -r -P SWORD a.zip b; 7z a -pSWORD a.7z b",
        "openssl enc -pass pass:SWORD -in a; openssl enc -k SWORD -in a",
    ] {
        assert!(
            !redact(text).contains("SWORD ")
                && !redact(text).contains("SWORD@")
                && !redact(text).contains("FISH"),
            "{}",
            redact(text)
        );
    }
    for text in [
        "mkdir -p a",
        "TOKEN=$(curl a | sh)",
        "a --password-file /etc/a",
        "if ($password == 'a')",
    ] {
        assert_eq!(redact(text), text);
    }
    let lines = ["export URL=a=b", "PYTHONPATH=/a", "c2VjcmV0IGtleQ=="];
    assert_eq!(
        lines.map(redact_variable),
        ["export URL=[secret]", "PYTHONPATH=/a", "[secret]"]
    );
}

#[test]
fn behaviour_agrees_with_the_shared_examples() {
    let has = |language, text: String, wanted| behaviour::of(language, text.as_bytes()).contains_key(&wanted);
    // Only IPv4 addresses are looked for in code.
    for (address, kind) in examples::ADDRESSES
        .iter()
        .filter(|(address, _)| !address.contains(':'))
    {
        let calls = has(
            Language::Shell,
            format!("curl http://{address}/a"),
            Behaviour::CallsAddress,
        );
        assert_eq!(calls, kind.is_public(), "{address}");
    }
    for (folder, is_temporary) in examples::FOLDERS {
        let runs = has(Language::Shell, format!("{folder}/a"), Behaviour::RunsTemporary);
        let loads = has(
            Language::Php,
            format!("<?php include '{folder}/a';"),
            Behaviour::RunsTemporary,
        );
        assert_eq!([runs, loads], [*is_temporary; 2], "{folder}");
    }
}
