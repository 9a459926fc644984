//! Tests that each error in the `faults:` section names its field and the expected value.

use depbench_faults::FaultSpec;
use vocab::problem::{FieldPath, Problems, Validate};

use crate::common::support::rows;

/// Fails unless the fault is refused at this field with this message.
fn assert_refused(rest: &str, field: &str, message: &str) {
    let mut problems = Problems::default();
    let at = FieldPath::root().key("faults").index(0);
    let text = format!("{{name: f, {rest}}}");
    let spec: FaultSpec = serde_yaml::from_str(&text).unwrap();
    spec.validate(&at, &mut problems);
    let told = |p: vocab::problem::Problem| format!("{p} ({:?})", p.help);
    let found: Vec<String> = problems.into_vec().into_iter().map(told).collect();
    let wanted = format!("faults[0].{field}: ");
    let is_told = |p: &String| p.starts_with(&wanted) && p.contains(message);
    assert!(found.iter().any(is_told), "{text}: {found:?}");
}

#[test]
fn rejects_an_invalid_schedule_at_its_field() {
    let table = "
        {ramp: {from: {cpu.quota: {share: 50%}}, steps: 1}}           | ramp.steps          | from 2
        {ramp: {from: {net.delay: {delay: 1ms}}, steps: 3}}           | ramp.from           | a ramp cannot go
        {ramp: {from: {cpu.quota: {share: 50%}}, steps: 9, over: 3s}} | ramp.over           | 1s each
        {intermittent: {on: 100ms, off: 2s}}                          | intermittent.on     | at least 1s
        {intermittent: {on: 1s, off: 2s, jitter: 80%}}                | intermittent.jitter | at most 50%
    ";
    for [schedule, field, message] in rows(table) {
        let rest =
            format!("type: {{cpu.quota: {{share: 5%}}}}, on: {{node: s1}}, schedule: {schedule}");
        assert_refused(&rest, &format!("schedule.{field}"), message);
    }
}

#[test]
fn rejects_an_invalid_parameter_at_its_field() {
    let table = "
        cpu.quota: {share: 0%}                                  | share       | process.pause
        cpu.quota: {share: 100%}                                | share       | below 100%
        cpu.quota: {share: 5%, period: 2s}                      | period      | between 1ms and 1s
        cpu.quota: {share: 5%, period: 0s}                      | period      | between 1ms and 1s
        memory.limit: {share: 0%}                               | share       | above 0%
        memory.limit: {share: 50%, swap: none}                  | swap        | leave `swap` out
        memory.limit: {bytes: 0B}                               | bytes       | at least 1MB
        memory.contention: {bytes: 4KiB}                        | bytes       | at least 1MiB
        disk.throughput: {rate: 1KB/s}                          | rate        | 4KiB/s to 100GB/s
        disk.iops: {rate: 0.5/s}                                | rate        | whole number
        disk.contention: {block: 1000B}                         | block       | multiple of 4KiB
        disk.latency: {delay: 0s}                               | delay       | at most 10s
        disk.latency: {delay: 1ms, share: 5%, every: 2}         | every       | cannot be combined
        disk.latency: {delay: 1ms, share: 0%}                   | share       | no operation
        disk.latency: {delay: 1ms, every: 2, by: dm-delay}      | by          | whole disk
        disk.stall: {files: /data/log}                          | files       | cannot begin with
        disk.stall: {files: 'log[0'}                            | files       | not a valid pattern
        disk.contention: {writers: 65}                          | writers     | at most 64
        net.delay: {delay: 0ms}                                 | delay       | above 0s
        net.delay: {delay: 1m}                                  | delay       | at most 30s
        net.delay: {delay: 5ms, jitter: 6ms}                    | jitter      | at most the delay
        net.delay: {delay: 5ms, order: free}                    | order       | a `jitter` above 0s
        net.delay: {delay: 5ms, jitter: 1ms, correlation: 100%} | correlation | below 100%
        net.loss: {share: 0%}                                   | share       | above 0%
        net.corrupt: {share: 100%}                              | share       | net.partition
        net.duplicate: {share: 0%}                              | share       | above 0%
        net.reorder: {share: 100%, delay: 1ms}                  | share       | net.delay
        net.reorder: {share: 1%, delay: 0s}                     | delay       | above 0s
        net.rate: {rate: 10B/s}                                 | rate        | at least 1KB/s
        net.rate: {rate: 1MB/s, queue: 1m}                      | queue       | at most 30s
        process.kill: {restart: 0s}                             | restart     | above 0s
        process.pause: {for: 2s, period: 1s}                    | for         | shorter than
        process.pause: {for: 10us, period: 1s}                  | for         | at least 1ms
    ";
    for [kind, parameter, message] in rows(table) {
        let (name, _) = kind.split_once(':').unwrap();
        let field = format!("type.{name}.{parameter}");
        assert_refused(
            &format!("type: {{{kind}}}, on: {{node: s1}}"),
            &field,
            message,
        );
    }
}

#[test]
fn rejects_incompatible_settings_at_their_field() {
    let table = "
        process.pause: {for: 1s} | {node: s1}                 | type.process.pause | both
        process.pause: {}        | {}                         | on                 | either
        cpu.quota: {share: 5%}   | {link: {from: s1, to: s2}} | on                 | only for network faults
        net.delay: {delay: 1ms}  | {link: {from: s1, to: s1}} | on.link.to         | itself
        net.delay: {delay: 1ms}  | {node: s1, to: leader}     | on.to              | together with
        process.pause: {}        | {role: leader, node: s1}   | on                 | either
        process.pause: {}        | {node: s1, count: 2}       | on.count           | `role`
        process.pause: {}        | {node: s1, resolve: track} | on.resolve         | `role`
    ";
    for [kind, on, field, message] in rows(table) {
        assert_refused(&format!("type: {{{kind}}}, on: {on}"), field, message);
    }
    for sizes in ["{}", "{bytes: 50MB, share: 50%}"] {
        let rest = format!("type: {{memory.limit: {sizes}}}, on: {{node: s1}}");
        assert_refused(&rest, "type.memory.limit", "either `bytes` or `share`");
    }
    let rest = "type: {process.pause: {}}, on: {role: leader}, during: warmup";
    assert_refused(rest, "during", "");
}

#[test]
fn parse_errors_name_the_expected_value() {
    let table = "
        cpu.quoota: {share: 5%}                   | node: s1                  | cpu.quota
        cpu.quota: {share: 5}                     | node: s1                  | such as 5%
        cpu.quota: {share: 5%, cpu: 1}            | node: s1                  | share
        net.loss: {share: 5ms}                    | node: s1                  | such as 5%
        net.delay: {delay: 5}                     | node: s1                  | a time such as
        net.rate: {rate: 10MB}                    | node: s1                  | such as 128KB/s
        net.partition: {direction: left}          | node: s1                  | both
        process.pause: {}                         | role: leader, count: most | minority
        process.pause: {}                         | role: leader, count: 0    | minority
        disk.throughput: {rate: 128KB}            | node: s1                  | a positive number of bytes per second, such as 128KB/s
        disk.iops: {rate: 128KB/s}                | node: s1                  | a positive rate, such as 5000/s
        disk.contention: {sync: always}           | node: s1                  | direct
        cpu.contention: {weight: 15x, threads: 0} | node: s1                  | nonzero
    ";
    for [kind, on, message] in rows(table) {
        let text = format!("{{name: f, type: {{{kind}}}, on: {{{on}}}}}");
        let error = serde_yaml::from_str::<FaultSpec>(&text).unwrap_err();
        assert!(error.to_string().contains(message), "{text}: {error}");
    }
}
