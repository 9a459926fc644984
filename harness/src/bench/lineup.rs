use results::Analysis;
use results::stats::CellAnalysis;
use serde_json::{Map, Value, json};
use targets::TargetSpec;

/// The systems of a comparison. An experiment has each target once, so several settings of one become a sweep.
pub(super) struct ComparedTargets(Vec<TargetSpec>);

impl ComparedTargets {
    pub(super) fn new(specs: impl Iterator<Item = TargetSpec>) -> ComparedTargets {
        ComparedTargets(specs.collect())
    }

    pub(super) fn specs(&self) -> impl Iterator<Item = &TargetSpec> {
        self.0.iter()
    }

    /// Returns the `targets` and `sweep` of the experiment. Add other swept fields after these, so that a system's cells stay
    /// together.
    pub(super) fn targets_and_sweep(&self) -> (Value, Map<String, Value>) {
        let firsts: Vec<_> = self
            .specs()
            .filter(|spec| self.variants(spec)[0] == *spec)
            .collect();
        let mut sweep = Map::new();
        for variants in firsts
            .iter()
            .map(|spec| self.variants(spec))
            .filter(|all| all.len() > 1)
        {
            let path = format!("targets.{}", variants[0].target().name());
            sweep.insert(path, variants.into_iter().map(settings).collect());
        }
        (json!(firsts), sweep)
    }

    /// Returns the name of the target, with the settings that distinguish it from others of that name.
    pub(super) fn name(&self, spec: &TargetSpec) -> String {
        let others: Vec<_> = self.variants(spec).into_iter().map(settings).collect();
        let mut words = vec![spec.target().name().to_owned()];
        for (field, value) in settings(spec) {
            if others.iter().any(|other| other.get(&field) != Some(&value)) {
                words.push(format!("{field} {}", value.to_string().trim_matches('"')));
            }
        }
        words.join(", ")
    }

    pub(super) fn cells<'a>(
        &self,
        spec: &TargetSpec,
        analysis: &'a Analysis,
    ) -> Vec<&'a CellAnalysis> {
        let variants = self.variants(spec);
        let Some(place) = variants.iter().position(|variant| *variant == spec) else {
            return Vec::new();
        };
        let all = analysis
            .cells
            .iter()
            .filter(|cell| cell.target == spec.target().name());
        let each = all.clone().count() / variants.len();
        all.skip(place * each).take(each).collect()
    }

    fn variants(&self, spec: &TargetSpec) -> Vec<&TargetSpec> {
        self.specs()
            .filter(|other| other.target().name() == spec.target().name())
            .collect()
    }
}

fn settings(spec: &TargetSpec) -> Map<String, Value> {
    let written = json!(spec);
    let settings = written
        .as_object()
        .and_then(|only| only.values().next()?.as_object());
    settings.cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_one_target_are_swept_and_named() {
        let written = ["etcd", "redis", "etcd: {endpoints: leader}"];
        let lineup = ComparedTargets::new(
            written
                .into_iter()
                .map(|text| crate::bench::target(text).unwrap()),
        );
        let names: Vec<_> = lineup.specs().map(|spec| lineup.name(spec)).collect();
        assert_eq!(
            names,
            ["etcd, endpoints all", "redis", "etcd, endpoints leader"]
        );
        let (targets, sweep) = lineup.targets_and_sweep();
        assert_eq!((targets.as_array().unwrap().len(), sweep.len()), (2, 1));
        assert_eq!(sweep["targets.etcd"][1]["endpoints"], "leader");
    }
}
