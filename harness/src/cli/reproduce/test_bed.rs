//! Chooses between the papers' set-up and the stretched test bed.

use std::num::NonZeroU32;

use clusters::spec::ClusterSpec;
use clusters::{Cluster, Settings, run_of, runtime};
use experiment::Experiment;

use crate::cli::{CliError, output};
use crate::papers::{PaperFigure, TestBed};

/// Chooses the test beds of several figures, and tries only once whether this machine can slow its links.
#[derive(Default)]
pub(super) struct BedChooser {
    can_slow_links: Option<bool>,
}

impl BedChooser {
    /// Returns the test bed for a figure, given its experiment with the papers' set-up.
    pub(super) fn choose(
        &mut self,
        figure: PaperFigure,
        published: &Experiment,
    ) -> Result<TestBed, CliError> {
        let small = published.cells.iter().find_map(|cell| match &cell.cluster {
            ClusterSpec::Local(spec) if spec.cpus_of_server() < 1.0 => Some(spec),
            _ => None,
        });
        let Some((small, stretched)) = small.zip(figure.stretched_cluster()) else {
            return Ok(TestBed::Published);
        };
        if self.can_slow_links.is_none() {
            let mut spec = small.clone();
            spec.machine.link_latency = stretched.machine.link_latency;
            let spec = ClusterSpec::Local(spec).first_servers(NonZeroU32::MIN);
            self.can_slow_links = Some(runtime::block_on(can_start(&spec))??);
        }
        Ok(match self.can_slow_links {
            Some(true) => TestBed::Stretched,
            _ => TestBed::Published,
        })
    }
}

async fn can_start(spec: &ClusterSpec) -> Result<bool, CliError> {
    match Cluster::up(spec, Settings::new(run_of("reproduce"))?, drop).await {
        Ok(cluster) => {
            cluster.down().await?;
            Ok(true)
        }
        Err(_) => {
            output::print_error(
                "warning: the servers lack a whole core each, and their links cannot be slowed here to make up for it, so the \
                 results may describe this machine more than the systems\n",
            );
            Ok(false)
        }
    }
}
