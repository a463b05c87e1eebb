//! Refuses a change of the protocol that would break a released program.
//!
//! `released.txt` has a line for each RPC, field and enum value that was released. Names count too, because generated
//! clients and JSON use them. For a release, add the new ones: `UPDATE=1 cargo test -p cordon-proto`.

use std::collections::BTreeSet;

use prost::Message;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorProto, FileDescriptorSet};

#[test]
fn protocol_keeps_all_that_was_released() {
    let files = files();
    let broken = broken_by(&files).join("\n");
    assert!(
        broken.is_empty(),
        "these were released, so put them back and add new ones beside them:\n{broken}"
    );
    if std::env::var_os("UPDATE").is_some() {
        let text: String = lines(&files).into_iter().map(|line| line + "\n").collect();
        std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/released.txt"), text).unwrap();
    }
}

#[test]
fn breaking_changes_are_found() {
    let changes: [fn(&mut FileDescriptorProto); 8] = [
        |file| drop(file.service[0].method.remove(0)),
        |file| file.service[0].method[0].client_streaming = Some(true),
        |file| file.service[0].method[0].output_type = Some(".Other".into()),
        |file| drop(agent(file).field.remove(0)),
        |file| agent(file).field[0].number = Some(999),
        |file| agent(file).field[0].name = Some("renamed".into()),
        |file| agent(file).field[0].set_type(Type::Bytes),
        |file| agent(file).field[0].set_label(Label::Repeated),
    ];
    for (at, change) in changes.iter().enumerate() {
        let mut files = files();
        change(
            files
                .iter_mut()
                .find(|file| file.name().ends_with("operator.proto"))
                .unwrap(),
        );
        assert_eq!(broken_by(&files).len(), 1, "change {at}");
    }
}

fn agent(file: &mut FileDescriptorProto) -> &mut DescriptorProto {
    file.message_type
        .iter_mut()
        .find(|message| message.name() == "Agent")
        .unwrap()
}

fn files() -> Vec<FileDescriptorProto> {
    FileDescriptorSet::decode(crate::DESCRIPTORS).unwrap().file
}

fn broken_by(files: &[FileDescriptorProto]) -> Vec<&'static str> {
    let now = lines(files);
    include_str!("../released.txt")
        .lines()
        .filter(|line| !now.contains(*line))
        .collect()
}

fn lines(files: &[FileDescriptorProto]) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    let stream = |is_stream| if is_stream { "stream " } else { "" };
    for file in files {
        add_types(file.package(), &file.message_type, &file.enum_type, &mut lines);
        for service in &file.service {
            for rpc in &service.method {
                let takes = [stream(rpc.client_streaming()), rpc.input_type()].concat();
                let returns = [stream(rpc.server_streaming()), rpc.output_type()].concat();
                lines.insert(format!(
                    "{}.{}/{}({takes}) -> {returns}",
                    file.package(),
                    service.name(),
                    rpc.name()
                ));
            }
        }
    }
    lines
}

fn add_types(
    scope: &str,
    messages: &[DescriptorProto],
    enums: &[EnumDescriptorProto],
    lines: &mut BTreeSet<String>,
) {
    for choice in enums {
        for value in &choice.value {
            lines.insert(format!(
                "{scope}.{}.{} = {}",
                choice.name(),
                value.name(),
                value.number()
            ));
        }
    }
    for message in messages {
        let scope = format!("{scope}.{}", message.name());
        add_types(&scope, &message.nested_type, &message.enum_type, lines);
        for field in &message.field {
            let presence = match field.oneof_index {
                _ if field.proto3_optional() => "optional ".to_owned(),
                Some(at) => format!("oneof {} ", message.oneof_decl[at as usize].name()),
                None if field.label() == Label::Repeated => "repeated ".to_owned(),
                None => String::new(),
            };
            let kind = field.type_name.as_deref().unwrap_or(field.r#type().as_str_name());
            lines.insert(format!(
                "{scope}.{} = {}: {presence}{kind}",
                field.name(),
                field.number()
            ));
        }
    }
}
