//! Draws the intruder's path as a tree: each host hangs below the place from which it was first reached.
//!
//! The drawing grows downwards, so it fits a phone. It has no style of its own, because the console forbids inline styles.

use std::collections::BTreeSet;

use catalogue::trace::{Access, Certainty, Standing, TracedAccount, Visit};

use crate::{Attack, escape, time};

const ROWS_MAX: usize = 16;
const DEPTH_MAX: usize = 4;
const ROW: usize = 58;
const INDENT: usize = 30;
const BOX_WIDTH: usize = 250;
const BOX_HEIGHT: usize = 44;

/// A box of the drawing.
struct Node {
    title: String,
    detail: String,
    /// The row of the box that it hangs below.
    parent: Option<usize>,
    depth: usize,
    is_inferred: bool,
}

impl Attack {
    /// An SVG element. None: no intruder is known.
    pub fn drawing(&self) -> Option<String> {
        let mut reached = BTreeSet::new();
        let story = self.intrusion()?;
        let entered = story
            .accounts()
            .iter()
            .filter(|account| account.standing == Standing::Entered);
        let at_providers = Vec::from_iter(entered.map(as_visit));
        let on_hosts = story.visits.iter().filter(|visit| reached.insert(&visit.host));
        let mut visits = Vec::from_iter(on_hosts.chain(&at_providers));
        let mut nodes = Vec::new();
        while let Some(first) = visits.first().copied() {
            let origin = first.from_host.as_ref().or(first.address.as_ref());
            nodes.push(Node {
                title: origin.map_or("Unknown origin", String::as_str).to_owned(),
                detail: match first.certainty {
                    Certainty::Recorded => "where the intruder came from",
                    Certainty::Inferred => "where they probably came from",
                }
                .to_owned(),
                parent: None,
                depth: 0,
                is_inferred: false,
            });
            hang(&mut nodes, &mut visits, &|visit| {
                (&visit.from_host, &visit.address) == (&first.from_host, &first.address)
            });
        }
        if nodes.len() > ROWS_MAX {
            let title = format!("and {} more", nodes.len() - ROWS_MAX + 1);
            nodes.truncate(ROWS_MAX - 1);
            nodes.push(Node {
                title,
                detail: String::new(),
                parent: None,
                depth: 0,
                is_inferred: false,
            });
        }
        let (width, height) = (
            left(nodes.iter().map(|node| node.depth).max()?) + BOX_WIDTH + 1,
            top(nodes.len() - 1) + BOX_HEIGHT + 1,
        );
        let label = escape::html(&Vec::from_iter(nodes.iter().map(|node| node.title.as_str())).join(", "));
        let shapes = String::from_iter((0..nodes.len()).map(|row| draw(&nodes, row)));
        Some(format!(
            r#"<svg class="path" role="img" aria-label="The intruder's path: {label}" width="{width}" height="{height}" viewBox="0 0 {width} {height}">{shapes}</svg>"#
        ))
    }
}

/// An account at a provider is drawn like a login to a host.
fn as_visit(account: &TracedAccount) -> Visit {
    Visit {
        host: account.in_words(),
        account: None,
        access: Access::Login,
        unit: None,
        address: account.addresses.first().cloned(),
        from_host: None,
        began: account.began.clone(),
        ended: account.ended.clone(),
        certainty: account.certainty,
    }
}

/// Hangs the chosen visits below the last node, each followed by those that began on its host.
fn hang(nodes: &mut Vec<Node>, visits: &mut Vec<&Visit>, is_child: &dyn Fn(&Visit) -> bool) {
    let parent = nodes.len() - 1;
    for visit in Vec::from_iter(visits.extract_if(.., |visit| is_child(visit))) {
        let way = match visit.access {
            Access::Login => "login",
            Access::Request => "web",
            Access::Job => "job",
            Access::Service => "service",
        };
        let account = String::from_iter(visit.account.iter().map(|account| format!(" as {account}")));
        nodes.push(Node {
            title: visit.host.clone(),
            detail: format!(
                "{}, {way}{account}",
                time::day_and_minute(time::parse_ms(&visit.began))
            ),
            parent: Some(parent),
            depth: nodes[parent].depth + 1,
            is_inferred: visit.certainty == Certainty::Inferred,
        });
        hang(nodes, visits, &|next| {
            next.from_host.as_ref() == Some(&visit.host)
        });
    }
}

fn draw(nodes: &[Node], row: usize) -> String {
    let node = &nodes[row];
    let (x, y) = (left(node.depth), top(row));
    let arrow = node.parent.map_or(String::new(), |parent| {
        let dashes = if node.is_inferred {
            r#" stroke-dasharray="3 3""#
        } else {
            ""
        };
        let (from_x, from_y, to_y) = (x - INDENT + 10, top(parent) + BOX_HEIGHT, y + BOX_HEIGHT / 2);
        format!(
            r#"<path d="M{from_x} {from_y}V{to_y}H{x}"{dashes}/><path d="M{} {}l6 4l-6 4"/>"#,
            x - 7,
            to_y - 4
        )
    });
    let class = if node.parent.is_some() {
        "reached"
    } else {
        "origin"
    };
    let (title, detail) = (
        escape::html(&values::shorten(&node.title, 26)),
        escape::html(&values::shorten(&node.detail, 36)),
    );
    let (text_x, title_y, detail_y) = (x + 10, y + 19, y + 35);
    format!(
        r#"{arrow}<rect class="{class}" x="{x}" y="{y}" width="{BOX_WIDTH}" height="{BOX_HEIGHT}" rx="6"/><text x="{text_x}" y="{title_y}" font-size="14" font-weight="600">{title}</text><text x="{text_x}" y="{detail_y}" font-size="12">{detail}</text>"#
    )
}

fn left(depth: usize) -> usize {
    1 + depth.min(DEPTH_MAX) * INDENT
}

fn top(row: usize) -> usize {
    1 + row * ROW
}
