//! `playbook new`: a small playbook and its test, to start from.

use std::path::Path;

use super::{
    cacao::write_all,
    hosts::usage,
    playbook::{PLAYBOOK, TEST},
};
use crate::{
    error::Result,
    exit_codes,
    output::{Output, clean},
};

/// The line of both templates that gets the playbook's name.
const NAME_LINE: &str = "playbook: NAME";

client::view! {
    struct Written(name: &str, files: [&String; 2]) {
        playbook: String = name.to_owned(), files: Vec<String> = files.map(String::clone).into(),
    }
}

/// `given` is a name, or the path of the playbook's file.
pub fn run(out: Output, given: &str) -> Result<u8> {
    let stem = given.strip_suffix(PLAYBOOK).unwrap_or(given);
    let name = stem.rsplit(std::path::is_separator).next().unwrap_or(stem);
    let named = |template: &str| template.replace(NAME_LINE, &format!("playbook: {name}"));
    let (playbook, tests) = (
        named(include_str!("playbook.yaml")),
        named(include_str!("playbook.test.yaml")),
    );
    if !playbook::compile(&playbook).is_ok_and(|compiled| compiled.manifest.playbook == name) {
        return Err(usage(format!("`{name}` is not a valid name for a playbook"))
            .with_hint("use 1 to 63 characters of a-z, 0-9 and -, as in `find-miner`"));
    }
    let (file, test_file) = (format!("{stem}{PLAYBOOK}"), format!("{stem}{TEST}"));
    write_all(&[
        (file.clone().into(), playbook.as_bytes()),
        (test_file.clone().into(), tests.as_bytes()),
    ])?;

    let shown = clean(&file);
    let beside = |schema: &str| clean(&Path::new(&file).with_file_name(schema).to_string_lossy());
    let text = format!(
        "Wrote {shown} and {tests}. Edit them, and then:\n\
         \x20 cordon playbook validate {shown}\n\
         \x20 cordon playbook test {shown}\n\
         \x20 cordon run start {shown} --host HOST --watch\n\
         \x20 cordon playbook eval --run last steps.look.ok\n\
         For completion in your editor:\n\
         \x20 cordon playbook schema > {schema}\n\
         \x20 cordon playbook schema --tests > {test_schema}\n",
        tests = clean(&test_file),
        schema = beside("playbook.schema.json"),
        test_schema = beside("playbook-test.schema.json"),
    );
    out.one(&text, &Written::new(name, [&file, &test_file]))?;
    Ok(exit_codes::OK)
}
