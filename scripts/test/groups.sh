# shellcheck shell=bash
# Sorts the tests into groups, with nextest's filtersets. Sourced by scripts/test.sh.

# A test belongs to the first group that matches it. The last group matches every test, so none can be left out.
all_groups=(lengthy measured ssh kernel servers clusters exhaustive simulations quick)

# The groups that .ci/run runs after quick. The other two must pass before a release.
# shellcheck disable=SC2034
gate_groups=(measured ssh kernel servers clusters simulations)

# The cluster tests that need neither root nor namespaces nor other systems, and that pass on a busy machine.
portable_clusters='test(/^(end_to_end|released|data_directories|support)::/) - test(released::new_results::an_explanation)
    | (test(/^refused::/) - test(a_disk_that_is_full))
    | test(tutorial::the_page_shows)'

declare -A group_matches=(
    [lengthy]='binary(clusters) & test(/an_audit_|^tutorial::the_guard|^known_bugs::live::/)'
    [measured]="(binary(clusters) & test(/^(measured|tutorial)::/) - ($portable_clusters))
        | (binary(clusters) & test(a_saturated_leader))
        | (binary(integration) & test(processes::idle_replicas))"
    [ssh]='binary(clusters) & test(/^ssh::/)'
    [kernel]='(package(depbench-faults) & kind(test) - test(/^spec_/))
        | (package(depbench-faults) & test(/^net::echo::/))
        | (package(depbench-node) & (kind(test) | test(/^(cgroup::vacate|loopdisk::device)::/)))
        | (package(depfast) & test(/^real::slice::/))
        | (binary(clusters) & test(/^machines::/))'
    [servers]='(package(depbench-workloads) & kind(test))
        | (package(/^depfast/) & kind(test) & test(/^(processes|redis_clients|stopped_peer|real)::/))
        | (binary(files) & test(/^browser::/))'
    [clusters]="binary(clusters) - ($portable_clusters)"
    [exhaustive]='test(/^(agreement|engine::(rates|claims))::/) | (package(depbench-model) & test(/^diagnosis::.*rarely/))
        | (kind(test) & test(/^explore::/) & test(/of_five_replicas|cases::three_of_five|states_with_restarts_and_decisions/))'
    [simulations]='kind(test) & test(/^(simulation|storage)::/) & (
        test(/::(planted|space)::/) | test(duels_end) | test(a_pilot_may_die_at_any) | test(what_a_pilot_proposed_alone)
        | test(every_flipped_bit_is_refused) | test(a_missing_or_shortened_segment) | test(of_five_replicas))
        | package(depbench-model) | test(/^(engine::(verdicts|rules)|load::simulation)::/)'
    [quick]='all()'
)

# Groups with the same profile of .config/nextest.toml run together. scripts/test.sh has the order of the profiles.
# shellcheck disable=SC2034
declare -A group_profile=(
    [quick]=quick
    [clusters]=overlapped [ssh]=overlapped
    [kernel]=light [servers]=light
    [exhaustive]=background [simulations]=background
    [lengthy]=lengthy
    [measured]=quiet
)

# Prints the filterset that selects exactly the tests of the groups in its arguments.
filter_of() {
    local group earlier='none()' filter='none()'
    for group in "${all_groups[@]}"; do
        if [[ " $* " = *" $group "* ]]; then
            filter+=" | ((${group_matches[$group]}) - ($earlier))"
        fi
        earlier+=" | (${group_matches[$group]})"
    done
    echo "${filter//$'\n'/}"
}
