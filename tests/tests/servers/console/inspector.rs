//! What must hold on every page.

use std::collections::{BTreeSet, VecDeque};
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};

use super::chromium::Chromium;

const AXE: &str = "/opt/cordon-testbed/axe/node_modules/axe-core/axe.min.js";
/// Names a folder for screenshots of every page.
const SCREENSHOTS: &str = "CORDON_SCREENSHOTS";
/// Each view of a page, with the rules of axe-core that it can break after those before it have passed. `null` is all.
const VIEWS: [(u32, &str, Option<&str>); 4] = [
    (1280, "light", Some("null")),
    (1280, "dark", None),
    (390, "light", None),
    (
        390,
        "dark",
        Some("['color-contrast', 'link-in-text-block', 'scrollable-region-focusable', 'button-name']"),
    ),
];

/// Collects the faults of all pages, so that one run shows them all.
pub struct Inspector {
    /// The text of axe-core, if pages are checked with it.
    axe: Option<String>,
    screenshots: Option<PathBuf>,
    command_line: clap::Command,
    faults: Vec<String>,
    /// The names of the inspected pages.
    pub pages: BTreeSet<String>,
    /// The names of the planted fields that were shown as text.
    pub planted: BTreeSet<String>,
}

impl Inspector {
    pub fn new(test: &str) -> Result<Inspector> {
        let screenshots = std::env::var_os(SCREENSHOTS).map(|folder| PathBuf::from(folder).join(test));
        screenshots.as_ref().map(std::fs::create_dir_all).transpose()?;
        Ok(Inspector {
            axe: None,
            screenshots,
            command_line: cordon::command(),
            faults: Vec::new(),
            pages: BTreeSet::new(),
            planted: BTreeSet::new(),
        })
    }

    pub fn with_axe(self) -> Result<Inspector> {
        let axe =
            std::fs::read_to_string(AXE).context("axe-core is missing: run tests/testbed/servers/install")?;
        Ok(Inspector {
            axe: Some(axe),
            ..self
        })
    }

    /// Checks the open page at both widths and in both themes.
    pub fn inspect(&mut self, browser: &mut Chromium, name: &str) -> Result<()> {
        if let Some(folder) = &self.screenshots {
            for (width, theme, _) in VIEWS {
                browser.resize(width)?;
                browser.prefer(theme)?;
                browser.screenshot(&folder.join(format!("{name}-{width}-{theme}.png")))?;
            }
        }
        let mut faults = list(browser, "probe.unfold(), probe.markup()")?;
        self.planted.extend(list(browser, "probe.planted()")?);
        for words in serde_json::from_value::<Vec<Vec<String>>>(browser.eval("probe.commands()")?)? {
            let refusal = self.command_line.try_get_matches_from_mut(&words).err();
            faults.extend(refusal.map(|why| format!("{words:?} does not parse: {why}")));
        }
        if let Some(axe) = &self.axe {
            browser.eval(&format!("{axe}; null"))?;
        }
        for (width, theme, rules) in VIEWS {
            let Some(rules) = rules else { continue };
            browser.resize(width)?;
            browser.prefer(theme)?;
            let mut found = list(browser, "probe.overflow()")?;
            if self.axe.is_some() {
                found.extend(list(browser, &format!("probe.violations({rules})"))?);
            }
            faults.extend(found.iter().map(|fault| format!("{width} px, {theme}: {fault}")));
        }
        browser.resize(1280)?;
        browser.prefer("light")?;
        faults.extend(browser.take_problems());
        self.faults
            .extend(faults.iter().map(|fault| format!("{name}: {fault}")));
        self.pages.insert(name.to_owned());
        Ok(())
    }

    /// Follows the links from Home, and inspects the pages. Of those that differ only in their ids it takes the first.
    pub fn tour(&mut self, browser: &mut Chromium) -> Result<()> {
        let base = browser.eval("document.baseURI")?;
        let base = base.as_str().context("the page has no base")?;
        let mut queue = VecDeque::from([String::new()]);
        let mut kinds = BTreeSet::new();
        while let Some(address) = queue.pop_front() {
            ensure!(!address.contains("://"), "a link leaves the console: {address}");
            let name = kind_of(&address);
            let is_download = address.contains("format=");
            if is_download || !kinds.insert(name.clone()) {
                continue;
            }
            browser.open(&format!("{base}{address}"))?;
            self.inspect(browser, &name)?;
            let faults = list(browser, "probe.frame()")?;
            self.faults
                .extend(faults.iter().map(|fault| format!("{address}: {fault}")));
            queue.extend(list(browser, "probe.links()")?);
        }
        browser.open(base)
    }

    pub fn verdict(&self) -> Result<()> {
        ensure!(self.faults.is_empty(), "{}", self.faults.join("\n"));
        Ok(())
    }
}

fn list(browser: &mut Chromium, script: &str) -> Result<Vec<String>> {
    Ok(serde_json::from_value(browser.eval(script)?)?)
}

/// An address without its ids and filters: `hosts/web-1?view=history` is `hosts-one-history`.
fn kind_of(address: &str) -> String {
    let (path, query) = address.split_once('?').unwrap_or((address, ""));
    let is_word = |part: &str| part.bytes().all(|byte| byte.is_ascii_lowercase());
    let parts = path.split('/').enumerate().map(|(at, part)| match (at, part) {
        (_, "") => "home",
        (at, part) if at % 2 == 1 && part != "new" && part != "release" || !is_word(part) => "one",
        (_, part) => part,
    });
    let views = query.split('&').filter_map(|field| field.strip_prefix("view="));
    parts.chain(views).collect::<Vec<_>>().join("-")
}
