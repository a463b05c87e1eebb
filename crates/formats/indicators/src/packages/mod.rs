//! Packages with versions, from lists and from OSV records, and whether an installed package is one of them.

mod list;
mod osv;

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};
use values::version::Scheme;

use crate::ReadError;

/// The packages that a hunt seeks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Packages {
    pub sought: Vec<Sought>,
    /// The entries that could not be read, each with the reason.
    pub unread: Vec<String>,
}

/// Some versions of one package.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sought {
    /// As in the table `packages`. None: any.
    pub kind: Option<String>,
    pub name: String,
    /// An installed version must be in one of them.
    pub ranges: Vec<Range>,
    /// The id of its OSV record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advisory: Option<String>,
    /// The distribution that it is for, as OSV names it: `Debian:12`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<String>,
}

/// The versions that keep all of these limits. Without limits, that is every version.
pub type Range = Vec<(Limit, String)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Limit {
    #[serde(rename = "=")]
    Exactly,
    #[serde(rename = ">=")]
    From,
    #[serde(rename = ">")]
    After,
    #[serde(rename = "<=")]
    Through,
    #[serde(rename = "<")]
    Before,
}

/// A row of the table `packages`.
#[derive(Clone, Copy, Debug)]
pub struct Installed<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    pub version: &'a str,
    /// Empty: it has none.
    pub source: &'a str,
    /// Empty: the source has the package's version, or the agent is too old to report it.
    pub source_version: &'a str,
    /// Empty: it belongs to no module of rpm, or the agent is too old to report it.
    pub module: &'a str,
}

impl Installed<'_> {
    /// The name of its source package. That of an rpm is a file, `NAME-VERSION-RELEASE.src.rpm`.
    fn source_name(&self) -> Option<&str> {
        match self.kind {
            "rpm" => self.source.rsplitn(3, '-').nth(2),
            _ => Some(self.source),
        }
    }

    /// For a signed kernel: the source that its code comes from. The source that the package names only adds the
    /// signature, and advisories never name it. Debian has `linux-signed-amd64` for `linux`, and Ubuntu has
    /// `linux-signed-hwe-6.8` for `linux-hwe-6.8`.
    fn unsigned_source(&self) -> Option<String> {
        let (start, variant) = self.source.split_once("-signed").filter(|_| self.kind == "deb")?;
        let variant = match variant {
            "-amd64" | "-arm64" | "-i386" => "",
            other => other,
        };
        start.starts_with("linux").then(|| format!("{start}{variant}"))
    }
}

impl Packages {
    /// Whether a file clearly has packages, and no other indicators.
    pub fn are_in(content: &[u8]) -> bool {
        let text = values::text::decode_lossy(content);
        match osv::records(&text) {
            Some(records) => records.is_ok_and(|records| records.iter().any(osv::is_record)),
            None => !text.contains('\0') && list::is_evident(&text),
        }
    }

    /// Adds the packages of a file.
    ///
    /// # Errors
    /// The file is not text, or is JSON that is not valid.
    pub fn read(&mut self, content: &[u8]) -> Result<(), ReadError> {
        let text = values::text::decode_lossy(content);
        if text.contains('\0') {
            return Err(ReadError::Format(
                "not text",
                "save a spreadsheet as CSV, and unpack an archive of OSV records",
            ));
        }
        match osv::records(&text) {
            Some(records) => records?.iter().for_each(|record| osv::read(record, self)),
            None => list::read(&text, self),
        }
        Ok(())
    }
}

impl Sought {
    /// Its ranges, as a list may write them.
    pub fn versions(&self) -> String {
        let limit = |(limit, version): &(Limit, String)| format!("{}{version}", limit.sign());
        let range = |range: &Range| match range.is_empty() {
            true => "any".to_owned(),
            false => Vec::from_iter(range.iter().map(limit)).join(", "),
        };
        Vec::from_iter(self.ranges.iter().map(range)).join(" || ")
    }

    /// Whether it is about this package, in any version.
    pub fn names(&self, installed: Installed<'_>) -> bool {
        // Distributions write their advisories about source packages.
        let is_source = installed.source_name() == Some(&self.name)
            || installed
                .unsigned_source()
                .is_some_and(|source| source == self.name);
        self.kind.as_deref().is_none_or(|kind| kind == installed.kind)
            && match installed.kind {
                "python" => python_name(&self.name) == python_name(installed.name),
                _ => self.name.eq_ignore_ascii_case(installed.name) || is_source,
            }
    }

    /// Whether the installed version is sought. None: the versions cannot be compared.
    pub fn has_version(&self, installed: Installed<'_>) -> Option<bool> {
        // A record is about the source, also if the package has the same name. A person's list is about the package then.
        let is_about_source = installed.source_name() == Some(&self.name)
            && (self.advisory.is_some() || self.name != installed.name);
        let whole = match installed.source_version {
            version if is_about_source && !version.is_empty() => version,
            _ => installed.version,
        };
        let keeps = |(limit, version): &(Limit, String)| {
            let scheme = Scheme::of(installed.kind)?;
            // People write `5.6.0` for `1:5.6.0-2`. A record has whole versions.
            let own = match self.advisory {
                None => scheme.shorten_like(whole, version),
                Some(_) => whole,
            };
            // `2.1.0+cpu` of Python and `1.2-3+b1` of Debian are builds of the version before the `+`.
            let own = match own.rsplit_once('+') {
                Some((base, _)) if scheme == Scheme::Python && !version.contains('+') => base,
                Some((base, build))
                    if scheme == Scheme::Deb && is_rebuild(build) && !version.contains("+b") =>
                {
                    base
                }
                _ => own,
            };
            let order = if own == version {
                Ordering::Equal
            } else {
                scheme.compare(own, version)?
            };
            Some(match limit {
                Limit::Exactly => order.is_eq(),
                Limit::From => order.is_ge(),
                Limit::After => order.is_gt(),
                Limit::Through => order.is_le(),
                Limit::Before => order.is_lt(),
            })
        };
        let within = |range: &Range| {
            range
                .iter()
                .try_fold(true, |all, limit| Some(all && keeps(limit)?))
        };
        let answers = Vec::from_iter(self.ranges.iter().map(within));
        match answers.contains(&Some(true)) {
            true => Some(true),
            false => (!answers.contains(&None)).then_some(false),
        }
    }

    /// Whether a record is about another line of the package, whose versions say nothing about the installed one: Ubuntu's
    /// edition for FIPS, or another stream of a module.
    pub fn is_for_other_line(&self, installed: Installed<'_>) -> bool {
        let Some(system) = &self.system else {
            return false;
        };
        let is_fips = |text: &str| text.to_lowercase().contains("fips");
        if is_fips(system)
            && ![installed.name, installed.version, installed.source]
                .into_iter()
                .any(is_fips)
        {
            return true;
        }
        // A record names no stream, but its fixes are builds of one.
        let is_other_stream = |fix: &str| {
            let is_in = |stream: &str, version: &str| {
                let upstream = version.split_once(':').map_or(version, |(_, rest)| rest);
                upstream
                    .strip_prefix(stream)
                    .is_some_and(|rest| rest.starts_with(['.', '-']))
            };
            match installed.module.split(':').nth(1) {
                _ if !fix.contains(".module") => false,
                Some(stream) => is_in(stream, installed.version) && !is_in(stream, fix),
                None => !installed.version.contains(".module"),
            }
        };
        let limits = self.ranges.iter().flatten();
        let mut fixes = limits.filter(|(limit, _)| *limit == Limit::Before).peekable();
        installed.kind == "rpm" && fixes.peek().is_some() && fixes.all(|(_, fix)| is_other_stream(fix))
    }

    /// Whether it applies to a host that describes itself so, such as `Linux (Debian GNU/Linux 12)`.
    pub fn is_for(&self, os_version: &str) -> bool {
        let Some(system) = &self.system else {
            return true;
        };
        let (system, own) = (system.to_lowercase(), os_version.to_lowercase());
        let mut words = system.split([':', ' ']);
        let has_name = words.next().is_some_and(|name| own.contains(name));
        let has_release = |release: &str| {
            let mut own = own.split([' ', '(', ')']);
            own.any(|word| {
                word.strip_prefix(release)
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
            })
        };
        has_name
            && words
                .find(|word| word.starts_with(|first: char| first.is_ascii_digit()))
                .is_none_or(has_release)
    }
}

impl Limit {
    fn sign(self) -> &'static str {
        match self {
            Limit::Exactly => "=",
            Limit::From => ">=",
            Limit::After => ">",
            Limit::Through => "<=",
            Limit::Before => "<",
        }
    }
}

/// The `kind` of the table `packages` for a name of an ecosystem, as OSV, package URLs and people write it.
fn kind_of(ecosystem: &str) -> Option<&'static str> {
    match ecosystem.split(':').next()?.trim().to_lowercase().as_str() {
        "npm" | "node" | "node.js" | "nodejs" => Some("npm"),
        "pypi" | "pip" | "python" => Some("python"),
        "deb" | "debian" | "ubuntu" => Some("deb"),
        "rpm" | "almalinux" | "centos" | "fedora" | "rhel" | "mageia" | "openeuler" | "opensuse"
        | "photon os" | "red hat" | "rocky linux" | "suse" => Some("rpm"),
        _ => None,
    }
}

/// Debian marks a binary that it has built again from the same source with `+bN`.
fn is_rebuild(suffix: &str) -> bool {
    suffix
        .strip_prefix('b')
        .is_some_and(|number| number.parse::<u32>().is_ok())
}

/// PEP 503 makes no difference between cases, nor between `-`, `_` and `.`.
fn python_name(name: &str) -> String {
    Vec::from_iter(name.split(['-', '_', '.']).filter(|part| !part.is_empty()))
        .join("-")
        .to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a file seeks the package `KIND NAME VERSION [SOURCE [SOURCE_VERSION]]`.
    fn seeks(file: &str, package: &str) -> Option<bool> {
        let mut packages = Packages::default();
        packages.read(file.as_bytes()).unwrap();
        assert_eq!(packages.unread, [""; 0], "{file}");
        let words = Vec::from_iter(package.split(' '));
        let installed = Installed {
            kind: words[0],
            name: words[1],
            version: words[2],
            source: words.get(3).unwrap_or(&""),
            source_version: words.get(4).unwrap_or(&""),
            module: "",
        };
        let sought = packages.sought.iter().find(|one| one.names(installed));
        sought.map_or(Some(false), |one| one.has_version(installed))
    }

    #[test]
    fn list_is_read_as_people_write_it() {
        for (file, hit, miss) in [
            (
                "# Bad\r\n- `@ctrl/tinycolor@4.1.1`\r\n",
                "npm @ctrl/tinycolor 4.1.1",
                "npm tinycolor 4.1.1",
            ),
            (
                "\u{feff}Foo_Bar==1.2 # why",
                "python foo-bar 1.2.0",
                "python foo-bar 1.2.1",
            ),
            (
                "xz-utils=5.6.0",
                "deb liblzma5 5.6.0-0.2 xz-utils",
                "deb liblzma5 5.6.1-1 xz-utils",
            ),
            ("a >= 1.2, < 1.5 || 2.0.0", "npm a 1.4.9", "npm a 1.5.0"),
            ("pkg:npm/%40a/b@1.0.0", "npm @a/b 1.0.0", "python @a/b 1.0.0"),
            (
                "pkg:rpm/fedora/xz@5.6.0-1.fc40?arch=x86_64",
                "rpm xz-libs 5.6.0-1.fc40 xz-5.6.0-1.fc40.src.rpm",
                "rpm xz 5.4.6-1.fc40",
            ),
            (
                "Package,Version\na,= 1.0.1 || = 1.0.2\n",
                "npm a 1.0.2",
                "npm a 1.0.3",
            ),
            (
                "Ecosystem;Name;Affected versions\nPyPI;a;\"1.0, 1.1\"\n",
                "python a 1.1",
                "npm a 1.1.0",
            ),
            (
                "| Package | Versions |\n|---|---|\n| a | 1.0.0, 1.0.1 |\n",
                "npm a 1.0.1",
                "npm a 1.0.2",
            ),
        ] {
            assert!(Packages::are_in(file.as_bytes()), "{file}");
            assert_eq!(
                [hit, miss].map(|one| seeks(file, one)),
                [Some(true), Some(false)],
                "{file}"
            );
        }
        for (file, package) in [
            ("a", "npm a 9.0.0"),
            ("Package,Version\ra,1.0.1,1.0.2\r", "npm a 1.0.2"),
            (
                "Some words.\n\nPackage | Affected versions | Patched version\n--|--|--\na\\_b | 1.0.1 | 1.0.2",
                "npm a_b 1.0.1",
            ),
            ("1. a: v1.0.1, 1.0.2", "npm A 1.0.2"),
            ("torch==2.1.0", "python torch 2.1.0+cpu"),
            ("foo 1.2-3", "deb libfoo1 1.2-3+b1 foo"),
        ] {
            assert_eq!(seeks(file, package), Some(true), "{file}");
        }
        assert_eq!(seeks("a<2.0.0", "npm a unknown"), None);
    }

    #[test]
    fn other_indicators_are_not_taken_for_packages() {
        for file in [
            "root@192.0.2.1",
            "ann@163.com",
            "d41d8cd98f00b204e9800998ecf8427e  1.2.sh",
            "example.org",
            "a@1.0.0\n192.0.2.1",
            "{\"type\": \"bundle\"}",
            "",
        ] {
            assert!(!Packages::are_in(file.as_bytes()), "{file}");
        }
    }

    #[test]
    fn what_cannot_be_read_is_named() {
        let mut packages = Packages::default();
        packages
            .read(b"a@^1.2\nb 1.x\npkg:cargo/c@1.0.0\nd@1.0.0")
            .unwrap();
        let record = r#"{"id": "A", "affected": [{"package": {"ecosystem": "Go", "name": "e"}}]}"#;
        packages.read(record.as_bytes()).unwrap();
        assert_eq!(
            (packages.sought.len(), packages.unread.len()),
            (1, 4),
            "{packages:?}"
        );
    }

    #[test]
    fn what_could_be_misread_is_unread() {
        for file in [
            "xz-libs-5.6.0-1.el9.x86_64",
            "192.0.2.1",
            "Package,Version\na,1.2.2009",
            "Package;Version\na;45000",
            "Package,Version,SHA256",
            "Package,Version,Package,Version",
            r#"{"vulns": [], "next_page_token": "a"}"#,
        ] {
            let mut packages = Packages::default();
            packages.read(file.as_bytes()).unwrap();
            assert_eq!(packages.sought, [], "{file}");
            assert_ne!(packages.unread, [""; 0], "{file}");
        }
    }

    #[test]
    fn record_has_ranges_in_any_order_and_single_versions() {
        let record = r#"{"id": "A", "affected": [{"package": {"ecosystem": "npm", "name": "a"}, "versions": ["9.0.0"],
            "ranges": [{"type": "SEMVER", "events": [
                {"introduced": "3.0.0"}, {"last_affected": "3.2.0"}, {"fixed": "1.5.0"}, {"introduced": "0"}]}]}]}"#;
        assert!(Packages::are_in(record.as_bytes()));
        for (version, is_sought) in [
            ("0.0.1-a", true),
            ("1.5.0", false),
            ("3.2.0", true),
            ("3.2.1", false),
            ("9.0.0", true),
        ] {
            assert_eq!(
                seeks(record, &format!("npm a {version}")),
                Some(is_sought),
                "{version}"
            );
        }
    }

    #[test]
    fn record_is_about_the_source_and_its_version() {
        let debian_kernel = "deb linux-image-6.1.0-21-amd64 6.1.90-1 linux-signed-amd64 6.1.90+1";
        let ubuntu_kernel = "deb linux-image-6.8.0-40-generic 6.8.0-40.40 linux-signed-hwe-6.8";
        let dmsetup = "deb dmsetup 2:1.02.185-2 lvm2 2.03.16-2";
        for (name, fixed, package, is_sought) in [
            ("linux", "6.1.123-1", debian_kernel, true),
            ("linux", "6.1.90-1", debian_kernel, false),
            ("linux-hwe-6.8", "6.8.0-45.45", ubuntu_kernel, true),
            ("linux", "6.8.0-45.45", ubuntu_kernel, false),
            ("lvm2", "2.03.16-3", dmsetup, true),
            ("lvm2", "2.03.16-2", dmsetup, false),
        ] {
            let record = serde_json::json!({"id": "A", "affected": [{"package": {"ecosystem": "Debian", "name": name},
                "ranges": [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": fixed}]}]}]});
            assert_eq!(
                seeks(&record.to_string(), package),
                Some(is_sought),
                "{name} {fixed}"
            );
        }
    }

    #[test]
    fn record_applies_to_its_edition_and_stream_only() {
        let (fips, stream_20) = (
            "Ubuntu:Pro:FIPS-updates:22.04:LTS",
            "1:20.11.1-1.module_el9.3.0+88",
        );
        for (system, fixed, version, module, is_other) in [
            (fips, "3.0.2-1+Fips2", "3.0.2-1", "", true),
            (fips, "3.0.2-1+Fips2", "3.0.2-1+Fips1", "", false),
            (
                "AlmaLinux:9",
                stream_20,
                "1:18.19.1-1.module_el9.3.0+59",
                "nodejs:18:9030:a",
                true,
            ),
            ("AlmaLinux:9", stream_20, "1:16.20.2-4.el9_3", "", true),
            (
                "AlmaLinux:9",
                stream_20,
                "1:20.9.0-1.module_el9.3.0+52",
                "nodejs:20:9030:a",
                false,
            ),
            // The agent is too old to name the stream, or the stream's name is no version.
            (
                "AlmaLinux:9",
                stream_20,
                "1:18.19.1-1.module_el9.3.0+59",
                "",
                false,
            ),
            (
                "AlmaLinux:9",
                stream_20,
                "1:18.19.1-1.module_el9.3.0+59",
                "tools:rhel8:9030:a",
                false,
            ),
        ] {
            let sought = Sought {
                system: Some(system.to_owned()),
                ranges: vec![vec![(Limit::Before, fixed.to_owned())]],
                ..Sought::default()
            };
            let kind = kind_of(system).unwrap();
            let installed = Installed {
                kind,
                name: "a",
                version,
                source: "",
                source_version: "",
                module,
            };
            assert_eq!(
                sought.is_for_other_line(installed),
                is_other,
                "{version} {module}"
            );
        }
    }

    #[test]
    fn record_applies_to_its_release_only() {
        for (system, host, applies) in [
            ("Debian:12", "Linux (Debian GNU/Linux 12)", true),
            ("Debian:1", "Linux (Debian GNU/Linux 12)", false),
            ("Ubuntu:Pro:22.04:LTS", "Linux (Ubuntu 22.04)", true),
            (
                "Red Hat:enterprise_linux:9::baseos",
                "Linux (Red Hat Enterprise Linux 9.4)",
                true,
            ),
            ("AlmaLinux:9", "Linux (Rocky Linux 9.4)", false),
        ] {
            let sought = Sought {
                system: Some(system.to_owned()),
                ..Sought::default()
            };
            assert_eq!(sought.is_for(host), applies, "{system}");
        }
    }
}
