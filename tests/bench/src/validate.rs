//! From text to manifest: what `cordon playbook validate` does, and every coordinator before a plan.

use std::time::Instant;

use serde_json::json;

use crate::percentile;

/// Prints one line for each playbook.
pub fn run(rounds: usize) -> anyhow::Result<()> {
    for (name, text) in playbook::library::all() {
        let mut took_us = Vec::with_capacity(rounds);
        let mut steps = 0;
        for _ in 0..rounds {
            let began = Instant::now();
            let compiled = playbook::compile(text);
            took_us.push(began.elapsed().as_micros() as u64);
            steps = compiled?.manifest.step_count();
        }
        // The first round also builds the catalogue's cached schemas.
        let first_us = took_us.first().copied().unwrap_or(0);
        took_us.sort_unstable();
        let line = json!({
            "bench": "validate",
            "playbook": name,
            "bytes": text.len(),
            "steps": steps,
            "first_us": first_us,
            "p50_us": percentile(&took_us, 50),
            "p99_us": percentile(&took_us, 99),
            "n": rounds,
        });
        println!("{line}");
    }
    Ok(())
}
