//! Cordon's side of `tests/compare_with_pysigma.py`.
//!
//! Reads lines of JSON, `{"rule": YAML, "events": [{FIELD: VALUE}]}`, in which the field `_text` is the event's text.
//! Answers each with `{"matches": [BOOL]}` or `{"refused": REASON}`.

use std::error::Error;
use std::io::{BufRead, Write};

use rulesets::sigma::{Event, Set};
use serde_json::{Value, json};

fn main() -> Result<(), Box<dyn Error>> {
    for line in std::io::stdin().lock().lines() {
        let asked: Value = serde_json::from_str(&line?)?;
        let set = Set::load(asked["rule"].as_str().ok_or("a line has no `rule`")?);
        let events = asked["events"].as_array().ok_or("a line has no `events`")?;
        let answer = match (set.rules.first(), set.refused.first()) {
            (_, Some(refused)) => json!({"refused": refused.reason}),
            (Some(rule), None) => {
                let matches = events.iter().map(|fields| rule.matches(&event(fields)));
                json!({"matches": matches.collect::<Vec<_>>()})
            }
            (None, None) => json!({"refused": "there is no rule"}),
        };
        writeln!(std::io::stdout(), "{answer}")?;
    }
    Ok(())
}

fn event(fields: &Value) -> Event {
    let mut event = Event::new("", None, fields["_text"].as_str().unwrap_or_default());
    for (name, value) in fields.as_object().into_iter().flatten() {
        event.add(name, value.as_str().unwrap_or_default());
    }
    event
}
