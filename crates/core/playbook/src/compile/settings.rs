//! `settings`: the constants that `cordon playbook arm` asks for.

use std::collections::BTreeSet;

use expr::document::ReadFields;
use expr::nearest;
use expr::yaml::{Data, Node};
use strum::{Display, EnumString, VariantNames};

use super::Compiler;
use super::fields::{self, Fields};
use crate::settings::{Kind, Setting, System};

const INVALID: &str = "E0163";

/// The values of `type`.
#[derive(Clone, Copy, Display, EnumString, VariantNames)]
#[strum(serialize_all = "snake_case")]
pub(super) enum SettingType {
    Connection,
    Connections,
    Switch,
    Hosts,
    Paths,
    BackupServer,
    Networks,
    Logins,
    Alerts,
    Json,
}

/// A setting that is being read.
struct Declaration<'a> {
    /// The whole section, in which settings name each other.
    section: &'a Node,
    node: &'a Node,
    /// Each field is removed when it is read. Those that remain do not apply to the setting's type.
    unread: Fields<'a>,
}

impl Compiler {
    pub(super) fn read_settings(&mut self, section: &Node) -> Vec<Setting> {
        self.needs_level_5 = true;
        let mut settings = Vec::new();
        for (key, node) in self.entries(section, "`settings`") {
            self.identifier(&key.name, key.place, "a setting");
            if let Some(unread) = self.fields(node, "a setting", fields::SETTING) {
                settings.extend(self.setting(
                    &key.name,
                    Declaration {
                        section,
                        node,
                        unread,
                    },
                ));
            }
        }
        settings
    }

    /// The names of the constants that the playbook's expressions read.
    pub(super) fn constants(&self) -> BTreeSet<String> {
        let paths = self.uses.iter().flat_map(|used| &used.parsed.paths);
        paths
            .filter_map(|path| match &path[..] {
                [root, name, ..] if root == "config" => Some(name.clone()),
                _ => None,
            })
            .collect()
    }

    fn setting(&mut self, name: &str, mut declared: Declaration<'_>) -> Option<Setting> {
        let description = self.required_field(&mut declared, "description");
        let description = description.and_then(|node| self.text(node, "`description`"));
        let without = self.optional_text(&mut declared, "without");
        let type_node = self.required_field(&mut declared, "type")?;
        let type_name = self.text(type_node, "`type`")?;
        let Ok(setting_type) = type_name.parse() else {
            let hint = nearest::hint(&type_name, SettingType::VARIANTS.iter().copied());
            self.problem(
                INVALID,
                type_node.place,
                format!("`{type_name}` is not a type of setting"),
                hint,
            );
            return None;
        };
        let kind = self.setting_kind(setting_type, &mut declared)?;
        for (field, node) in declared.unread {
            let message = format!("`{field}` does not apply to a setting of the type `{setting_type}`");
            self.problem(INVALID, node.place, message, "leave it out");
        }
        Some(Setting {
            name: name.to_owned(),
            description: description?,
            kind,
            without,
        })
    }

    fn setting_kind(&mut self, setting_type: SettingType, declared: &mut Declaration<'_>) -> Option<Kind> {
        Some(match setting_type {
            SettingType::Connection => Kind::Connection(self.system(declared)?),
            SettingType::Connections => Kind::Connections(self.system(declared)?),
            SettingType::Switch => Kind::Switch(self.system(declared)?),
            SettingType::Hosts => Kind::Hosts {
                label: self.optional_text(declared, "label"),
                fallback: match declared.unread.contains_key("fallback") {
                    true => self.other_setting(declared, "fallback", SettingType::Hosts),
                    false => None,
                },
            },
            SettingType::Paths => Kind::Paths {
                usual: match declared.unread.contains_key("usual") {
                    true => self.required_texts(declared, "usual")?,
                    false => Vec::new(),
                },
            },
            SettingType::BackupServer => Kind::BackupServer {
                paths: self.other_setting(declared, "paths", SettingType::Paths)?,
                role: self.optional_text(declared, "role"),
            },
            SettingType::Networks => Kind::Networks,
            SettingType::Logins => Kind::Logins {
                hosts: self.other_setting(declared, "hosts", SettingType::Hosts)?,
            },
            SettingType::Alerts => Kind::Alerts,
            SettingType::Json => Kind::Json,
        })
    }

    fn system(&mut self, declared: &mut Declaration<'_>) -> Option<System> {
        Some(System {
            action: self.optional_text(declared, "action"),
            kinds: self.required_texts(declared, "kinds")?,
        })
    }

    /// Reads a field that names another setting, which must have this type.
    fn other_setting(
        &mut self,
        declared: &mut Declaration<'_>,
        field: &str,
        expected: SettingType,
    ) -> Option<String> {
        let node = self.required_field(declared, field)?;
        let name = self.text(node, &format!("`{field}`"))?;
        let found = declared.section.get(&name).and_then(|other| other.get("type"));
        if found.is_none_or(|found| found.to_json() != expected.to_string()) {
            let message = format!("`{name}` is not a setting of the type `{expected}`");
            self.problem(
                INVALID,
                node.place,
                message,
                "declare it in `settings`, or name another one",
            );
        }
        Some(name)
    }

    fn required_field<'a>(&mut self, declared: &mut Declaration<'a>, field: &str) -> Option<&'a Node> {
        let node = declared.unread.remove(field);
        if node.is_none() {
            self.problem(
                INVALID,
                declared.node.place,
                format!("this setting needs `{field}`"),
                format!("add `{field}:`"),
            );
        }
        node
    }

    fn optional_text(&mut self, declared: &mut Declaration<'_>, field: &str) -> Option<String> {
        self.text(declared.unread.remove(field)?, &format!("`{field}`"))
    }

    fn required_texts(&mut self, declared: &mut Declaration<'_>, field: &str) -> Option<Vec<String>> {
        let node = self.required_field(declared, field)?;
        match &node.data {
            Data::List(items) if !items.is_empty() => items
                .iter()
                .map(|item| self.text(item, &format!("an item of `{field}`")))
                .collect(),
            _ => {
                let message = format!("`{field}` must be a list with at least one item");
                self.problem(INVALID, node.place, message, format!("write `{field}: [a, b]`"));
                None
            }
        }
    }
}
