//! `integration new`: a small integration to start from.

use crate::{
    commands::{cacao::write_all, enroll_token::shell_word, hosts::usage},
    error::Result,
    exit_codes,
    output::{Output, clean},
};

client::view! {
    struct Written(name: &str, file: &str) { integration: String = name.to_owned(), file: String = file.to_owned() }
}

/// `given` is a name, or the path of the file.
pub(super) fn name_and_file(given: &str) -> Result<(&str, String)> {
    let stem = given.strip_suffix(".yaml").unwrap_or(given);
    let name = stem.rsplit(std::path::is_separator).next().unwrap_or(stem);
    if connect::is_module(name) || integration::library::text(name).is_some() {
        return Err(usage(format!("Cordon has a kind of connection `{name}` already"))
            .with_hint("choose another name, or start from `cordon integration show library:NAME`"));
    }
    if !integration::compile(&template(name)).is_ok_and(|compiled| compiled.name == name) {
        return Err(usage(format!(
            "`{name}` is not a valid name for an integration and its actions"
        ))
        .with_hint("begin with a letter, and use a-z, 0-9 and -, as in `our-platform`"));
    }
    Ok((name, format!("{stem}.yaml")))
}

fn template(name: &str) -> String {
    include_str!("template.yaml")
        .replace("NAME", name)
        .replace("NOUN", &name.replace('-', "_"))
}

pub fn run(out: Output, given: &str) -> Result<u8> {
    let (name, file) = name_and_file(given)?;
    let noun = name.replace('-', "_");
    let yaml = template(name);
    write_all(&[(file.clone().into(), yaml.as_bytes())])?;

    let shown = clean(&shell_word(&file));
    let text = format!(
        "Wrote {shown}. Put in the paths and fields of your API, and then:\n\
         \x20 cordon integration test {shown}\n\
         \x20 cordon integration try {shown} {noun}.list_tokens -- user=USER\n\
         \x20 cordon integration publish {shown}\n\
         \x20 cordon connection add {name}\n"
    );
    out.one(&text, &Written::new(name, &file))?;
    Ok(exit_codes::OK)
}
