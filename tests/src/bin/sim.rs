//! `cargo run --release -p cordon-tests --bin sim -- --seeds 1000`: many worlds; prints every failing seed with its
//! invariant, in how many worlds each thing happened and how often, and last one line of JSON. `--seed N --trace` replays
//! one exactly.

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;

use std::ops::ControlFlow;
use std::process::ExitCode;
use std::time::Instant;

use catalogue::fault::Fault;
use clap::{Parser, ValueEnum};
use tests::sim::{self, Happened, Options, Totals};

/// Runs simulated clusters, each from a seed.
#[derive(Parser)]
struct Args {
    /// How many worlds.
    #[arg(long, default_value_t = 1000)]
    seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Only this world.
    #[arg(long)]
    seed: Option<u64>,
    /// Print every event (with --seed).
    #[arg(long, requires = "seed")]
    trace: bool,
    /// Print in how many worlds each thing happened, for one world too.
    #[arg(long)]
    stats: bool,
    /// Stop at the first world that fails.
    #[arg(long)]
    fail_fast: bool,
    /// Plant a fault, which must be found. Not in a release build.
    #[arg(long)]
    fault: Option<Planted>,
    /// Worlds at the same time.
    #[arg(long, default_value_t = 2)]
    threads: usize,
}

/// See [`Fault`].
#[derive(Clone, Copy, ValueEnum)]
enum Planted {
    SkipFsync,
    SkipFencing,
    IgnoreLease,
    ForgetAnswers,
    /// A new leader ignores the work that its predecessor left.
    IgnoreInheritedWork,
}

impl Planted {
    fn plant(self) -> bool {
        let fault = match self {
            Planted::SkipFsync => Fault::SkipFsync,
            Planted::SkipFencing => Fault::SkipFencing,
            Planted::IgnoreLease => Fault::IgnoreLease,
            Planted::ForgetAnswers => Fault::ForgetAnswers,
            Planted::IgnoreInheritedWork => Fault::IgnoreInheritedWork,
        };
        fault.plant()
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    if args.fault.is_some_and(|fault| !fault.plant()) {
        eprintln!("error: a release build has no faults to plant: leave out `--release`");
        return ExitCode::from(2);
    }
    let (from, seeds) = args.seed.map_or((args.from, args.seeds), |seed| (seed, 1));
    let options = Options {
        trace: args.trace,
        ..Options::default()
    };
    if !args.trace {
        // Panics are reported below, with their seed.
        std::panic::set_hook(Box::new(|_| {}));
    }
    let began = Instant::now();
    let (mut done, mut failed, mut totals) = (0_u64, 0_u64, Totals::default());
    sim::sweep(from..from + seeds, args.threads, &options, |result| {
        done += 1;
        match result {
            Ok(summary) => {
                totals.add(&summary.tally);
                if args.seed.is_some() {
                    println!("{summary:?}");
                }
            }
            Err(v) => {
                failed += 1;
                println!("seed {}: {} at {} us: {}", v.seed, v.invariant, v.at_us, v.detail);
                if args.fail_fast {
                    return ControlFlow::Break(());
                }
            }
        }
        ControlFlow::Continue(())
    });
    if args.stats || args.seed.is_none() {
        for what in Happened::ALL {
            println!(
                "{:<20} in {:>5.1} % of the worlds, {:>9} times",
                format!("{what:?}"),
                totals.percent(what),
                totals.total(what)
            );
        }
    }
    let per_s = done as f64 / began.elapsed().as_secs_f64().max(1e-9);
    println!(
        "{}",
        serde_json::json!({"seeds": done, "failed": failed, "seeds_per_s": (per_s * 10.0).round() / 10.0})
    );
    if failed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}
