//! Cordon and its peers in turn, over the same work.
//!
//! Each side checks that its work was done. Simulated agents share a process, keep their journals in memory, and make up
//! their answers.

pub mod rounds;
pub mod rows;
mod steps;

use clap::ValueEnum;

use rounds::Rounds;

#[derive(clap::Args)]
pub struct Options {
    /// The parts to measure; by default all.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Part>,
    #[command(flatten)]
    steps: steps::Options,
    /// The simulated agents of the grouped query.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(200..))]
    query_agents: u16,
    /// The simulated agents of the repeated check.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..))]
    check_agents: u16,
    /// The fleet that returns, and that of an outbreak. A tenth of it gets an alert.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(100..=50_000))]
    outbreak_agents: u32,
    /// Stored events, among which one address is searched.
    #[arg(long, default_value_t = 10_000_000, value_parser = clap::value_parser!(u64).range(1_000..))]
    events: u64,
    /// For how long each rate is measured.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Times that each side is measured. A published figure needs at least five.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Part {
    Steps,
    Query,
    Check,
    Outbreak,
    Return,
    Address,
}

/// Prints the lines of each part as soon as it is measured.
pub async fn run(options: Options) -> anyhow::Result<()> {
    let count = options.rounds;
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    for part in Part::value_variants().iter().filter(is_wanted) {
        match part {
            Part::Steps => {
                Rounds::alternate(count, async |rounds| {
                    steps::round(&options.steps, options.seconds, rounds).await
                })
                .await?;
            }
            Part::Query => Box::pin(rows::query(options.query_agents.into(), count)).await?,
            Part::Check => {
                Rounds::alternate(count, async |rounds| {
                    rows::check(options.check_agents.into(), rounds).await
                })
                .await?;
            }
            Part::Outbreak => {
                Rounds::alternate(count, async |rounds| {
                    crate::outbreak::round(options.outbreak_agents, rounds).await
                })
                .await?;
            }
            Part::Return => {
                Rounds::alternate(count, async |rounds| {
                    crate::reconnect::round(options.outbreak_agents, rounds).await
                })
                .await?;
            }
            Part::Address => crate::search::compare(options.events, count).await?,
        }
    }
    Ok(())
}
