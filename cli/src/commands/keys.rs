//! `auth request`, `operator sign` and `auth install`: a certificate for a key that stays with its owner. All are offline.

use std::{fs::File, io, path::Path};

use certs::{
    files, init,
    person::{self, Request, Signed},
};
use client::context::IdentityLocation;
use serde_json::{Value, json};

use super::{offline::unix_ms, submission::bounded};
use crate::{
    args::{Global, Sign},
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, moment, print_stderr},
};

pub fn request(out: Output, global: &Global, to: Option<&Path>) -> Result<u8> {
    let home = IdentityLocation::find(global.config.as_deref(), global.context.as_deref())?;
    let request = person::request(&home.identity)?;
    let key = hex::encode(request.key_sha256);
    let text = format!(
        "Your new key stays in {}. Its fingerprint is\n  {key}\nNext:\n\
         1. Send the request to the person who keeps the CA, and tell the fingerprint in another way, such as by phone.\n\
         2. That person answers with `cordon operator sign DIR YOUR-NAME REQUEST --to signed.pem`.\n\
         3. Run `cordon auth install signed.pem` here.\n",
        home.identity.display()
    );
    let value = json!({ "key_sha256": key, "identity": home.identity.to_string_lossy() });
    deliver(out, to, &request.to_pem(), &text, value)
}

pub fn sign(out: Output, args: &Sign) -> Result<u8> {
    let cluster = init::load(&args.dir)?;
    let request = Request::parse(&read(&args.request)?)?;
    let key = hex::encode(request.key_sha256);
    if let Some(expected) = args.key.as_ref().filter(|expected| **expected != key) {
        let what = format!("the request is for the key {key}, not for {expected}");
        return Err(CliError::new(exit_codes::REFUSED, what)
            .with_hint("nothing was signed; ask the person for the request again"));
    }
    let signed = init::sign_operator(&args.dir, &cluster, &args.name, &request)?;
    let (fields, value) = describe(out, &signed)?;
    let name = &args.name;
    let text = format!(
        "Signed {fields}Send the answer back only if {name} sees the same key. It holds no secret; `cordon auth install` takes it.\n\
         A new person also needs a role: `cordon user grant {name} ROLE --new`.\n"
    );
    deliver(out, args.to.as_deref(), &signed.to_pem(), &text, value)
}

pub fn install(out: Output, global: &Global, file: &Path, key_file: Option<&Path>) -> Result<u8> {
    let signed = Signed::parse(&read(file)?)?;
    let mut home = IdentityLocation::find(global.config.as_deref(), global.context.as_deref())?;
    let identity = person::install(&signed, &home.identity, &home.roots, key_file)?;
    home.complete(&signed.endpoints, identity.spiffe().trust_domain())?;
    let (fields, mut value) = describe(out, &signed)?;
    value["config"] = json!(home.config.to_string_lossy());
    let config = home.config.display();
    let text = format!(
        "Installed {fields}Check that the signer sees the same cluster CA.\n\
         The configuration is {config}. `cordon auth whoami` shows your roles.\n"
    );
    out.one(&text, &value)?;
    if home.endpoints != signed.endpoints {
        print_stderr(format_args!(
            "note: {config} keeps its own endpoints, which differ from the signer's"
        ));
    }
    Ok(exit_codes::OK)
}

/// The summary that the signer and the key's owner compare.
fn describe(out: Output, signed: &Signed) -> Result<(String, Value)> {
    let leaf = &signed.leaf;
    let until_ms = unix_ms(leaf.not_after)?;
    let (key, ca) = (hex::encode(leaf.key_sha256), hex::encode(signed.roots.pin()));
    let value = json!({
        "name": leaf.spiffe.to_string(), "not_after_ms": until_ms, "key_sha256": key,
        "serial": leaf.serial.to_string(), "ca_sha256": ca, "endpoints": signed.endpoints,
    });
    let fields = out.fields(&[
        ("  key", key),
        ("  serial", leaf.serial.to_string()),
        ("  cluster CA", ca),
        ("  endpoints", signed.endpoints.join(", ")),
    ]);
    Ok((
        format!("{} until {}.\n{fields}", leaf.spiffe, moment(until_ms)),
        value,
    ))
}

/// Writes a request or a reply to its file. Without a file it goes to standard output, and `text` to standard error.
fn deliver(out: Output, to: Option<&Path>, pem: &str, text: &str, mut value: Value) -> Result<u8> {
    let to = to.filter(|path| path.as_os_str() != "-");
    value["pem"] = json!(pem);
    value["to"] = json!(to.map(Path::to_string_lossy));
    match to {
        Some(path) => {
            write(path, pem)?;
            out.one(&format!("Wrote {}.\n{text}", path.display()), &value)?;
        }
        None => {
            out.one(pem, &value)?;
            if out.format == Format::Table {
                print_stderr(text.trim_end());
            }
        }
    }
    Ok(exit_codes::OK)
}

/// Replaces the file of an earlier renewal, and no other file.
fn write(path: &Path, pem: &str) -> Result<()> {
    let is_earlier = |old: Vec<u8>| Request::parse(&old).is_ok() || Signed::parse(&old).is_ok();
    if path.exists() && !(path.is_file() && is_earlier(read(path)?)) {
        let what = format!(
            "{} exists and is not an earlier request or answer",
            path.display()
        );
        return Err(CliError::new(exit_codes::REFUSED, what).with_hint("name another file"));
    }
    std::fs::write(path, pem).map_err(|error| CliError::file("write", path, &error))
}

fn read(path: &Path) -> Result<Vec<u8>> {
    if path.as_os_str() == "-" {
        return bounded(
            io::stdin(),
            path,
            files::FILE_LENGTH_MAX,
            "key, certificate or secret",
        );
    }
    let file = File::open(path).map_err(|error| CliError::file("read", path, &error))?;
    bounded(file, path, files::FILE_LENGTH_MAX, "key, certificate or secret")
}
