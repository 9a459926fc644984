//! A tolerance as people read it.

use std::fmt;

use results::stats::Ratio;
use results::table;

use super::{FaultResult, ToleranceArgs, Tolerances};

impl fmt::Display for Tolerances {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options = &self.options;
        writeln!(
            f,
            "each fault on one {} of {} servers, in windows with and without it; the bound: throughput at least {:.0} %, \
             p99 at most {:.0} % of fault-free, by the 95 % interval",
            options.role,
            options.servers,
            options.least_throughput.fraction() * 100.0,
            options.most_p99 * 100.0
        )?;
        for system in &self.systems {
            writeln!(
                f,
                "\n{}: offered {}/s of a peak of {}{}/s",
                system.name,
                table::thousands(system.offered),
                if system.beyond { "at least " } else { "" },
                table::thousands(system.peak)
            )?;
            for line in &system.faults {
                line.show(options, f)?;
            }
        }
        for reason in &self.left_out {
            writeln!(f, "left out: {reason}")?;
        }
        write!(f, "runs: {}", self.dir.display())
    }
}

impl FaultResult {
    fn show(&self, options: &ToleranceArgs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let show = |ratio: Option<Ratio>| ratio.map_or("-".to_owned(), |ratio| ratio.show(3));
        match &self.ratios {
            Ok((rps, p99)) => writeln!(
                f,
                "  {:<44} throughput {:<22} {:<13} p99 {:<22} {}",
                self.fault,
                show(*rps),
                options.throughput_bound().judge(*rps),
                show(*p99),
                options.p99_bound().judge(*p99)
            ),
            Err(reason) => writeln!(f, "  {:<44} inconclusive: {reason}", self.fault),
        }?;
        for server in &self.budgets {
            let slow = if server.slow { ", slow" } else { "" };
            let name = format!("{}{slow}", server.node);
            writeln!(f, "    {name:<42} {} → {}", server.free, server.fault)?;
        }
        Ok(())
    }
}
