//! The narration that the demo prints.

use std::io::Write as _;
use std::time::Instant;

use comfy_table::{Table, presets};

use crate::output;

/// Prints the narration on standard output, or on standard error if the JSON document needs standard output.
pub(crate) struct Story {
    aside: bool,
    verbose: bool,
    started: Instant,
}

impl Story {
    /// `json`: standard output belongs to the document.
    pub fn new(json: bool, verbose: bool) -> Story {
        Story {
            aside: json,
            verbose,
            started: Instant::now(),
        }
    }

    /// The next chapter.
    pub fn step(&self, text: &str) {
        let seconds = self.started.elapsed().as_secs_f32();
        self.line(&format!("[{seconds:5.1}s] {text}"));
    }

    /// Prints a line within a chapter.
    pub fn detail(&self, text: &str) {
        for line in text.lines() {
            self.line(&format!("         {line}"));
        }
    }

    /// Like [`Story::detail`], but only with `--verbose`.
    pub fn verbose(&self, text: &str) {
        if self.verbose {
            self.detail(text);
        }
    }

    /// A table. Cells are escaped: some come from hosts.
    pub fn table(&self, header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
        let mut table = Table::new();
        table.load_style(presets::NOTHING).set_header(header.to_vec());
        for row in rows {
            table.add_row(row.iter().map(|cell| output::clean(cell)));
        }
        for column in table.column_iter_mut() {
            column.set_padding((0, 2));
        }
        self.line(&table.trim_fmt());
    }

    /// An assertion and how it ended.
    pub fn assertion(&self, name: &str, problem: Option<&str>) {
        match problem {
            None => self.line(&format!("   ok    {name}")),
            Some(problem) => self.line(&format!("   FAIL  {name}: {problem}")),
        }
    }

    /// The verdict.
    pub fn verdict(&self, text: &str) {
        self.line("");
        self.line(text);
    }

    /// Prints the error that stopped the demo, always on standard error.
    pub fn problem(&self, text: &str) {
        let _ = writeln!(anstream::stderr(), "demo: {text}");
    }

    /// Ignores write errors, so that the demo finishes and cleans up after its output is closed.
    pub fn line(&self, text: &str) {
        if self.aside {
            let _ = writeln!(anstream::stderr(), "{text}");
        } else {
            let _ = writeln!(anstream::stdout(), "{text}");
        }
    }
}
