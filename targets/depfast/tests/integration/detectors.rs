//! Tests of when the detectors raise alerts, and when they do not.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use depfast::detect::{
    Alert, CpuDetector, CpuTimes, Detector, Finding, Monitor, Observation, StallDetector,
    WaitDetector,
};
use depfast::sim::Sim;
use depfast::{QuorumEvent, ValueEvent, Verdict, real};
use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use crate::support::{MILLI, ONE, SECOND, vote_later};

const PERIOD: Duration = Duration::from_millis(100);

/// Returns the CPU times of a worker that wanted to run for `awake`, and ran for `share` of that time.
fn times(awake: Duration, share: f64) -> CpuTimes {
    CpuTimes {
        running: awake.mul_f64(share),
        awake,
        queued: Duration::ZERO,
    }
}

/// Gives a worker these shares of the CPU time that it wants, one per observation, and returns the alerts.
fn cpu_alerts(shares: &[f64]) -> Vec<Alert> {
    let sim = Sim::new(1);
    let (sender, alerts) = std::sync::mpsc::channel();
    sim.start(ONE, |env| async move {
        Monitor::start(&env, PERIOD).register(CpuDetector::new(0.5, 3));
        loop {
            let seen = env.alerts().total();
            env.alerts().wait_past("alerts", seen).await;
            let new = env.alerts().since(seen).into_iter();
            new.for_each(|alert| sender.send(alert).unwrap());
        }
    });
    sim.run_for(PERIOD / 2);
    for share in shares {
        sim.spend_cpu(ONE, times(PERIOD, *share));
        sim.run_for(PERIOD);
    }
    alerts.try_iter().collect()
}

#[test]
fn detects_a_repeatedly_starved_worker() {
    assert_eq!(cpu_alerts(&[1.0, 0.9, 0.6, 0.5]), []);
    assert_eq!(cpu_alerts(&[0.1, 0.1, 1.0, 0.1, 0.1]), [], "hiccups");
    let alerts = cpu_alerts(&[1.0, 0.1, 0.2, 0.3, 0.1, 0.1]);
    let [alert] = &alerts[..] else {
        panic!("{alerts:?}")
    };
    assert_eq!((alert.detector.as_str(), alert.threshold), ("cpu", 0.5));
    assert!((alert.measured - 0.3).abs() < 1e-9, "{alert}");
    assert_eq!(cpu_alerts(&[0.1; 9]).len(), 3);
}

#[test]
fn a_mostly_idle_worker_raises_no_alert() {
    let env = Sim::new(1).env();
    let trace = env.trace();
    let seen = |awake: Duration| {
        let observation = Observation {
            now: env.now(),
            window: PERIOD,
            cpu: times(awake, 0.02),
            resident: 0,
            trace: &trace,
        };
        CpuDetector::new(0.5, 1).observe(&observation).len()
    };
    assert_eq!((seen(PERIOD / 5), seen(PERIOD / 2)), (0, 1));
}

#[test]
fn a_real_worker_that_shares_its_cpu_with_many_is_noticed() {
    let this_thread = Pid::from_raw(0);
    let allowed = sched_getaffinity(this_thread).unwrap();
    let first = (0..CpuSet::count()).find(|cpu| allowed.is_set(*cpu).unwrap());
    let mut cpus = CpuSet::new();
    cpus.set(first.unwrap()).unwrap();
    let pin = move || sched_setaffinity(this_thread, &cpus).unwrap();
    let over = Arc::new(AtomicBool::new(false));
    let compete = |_| {
        let over = Arc::clone(&over);
        std::thread::spawn(move || {
            pin();
            while !over.load(Ordering::Relaxed) {
                std::hint::spin_loop();
            }
        })
    };
    let competitors: Vec<_> = (0..7).map(compete).collect();
    let directory = tempfile::tempdir().unwrap();
    let options = real::Options::new(directory.path());
    let alert = real::run(options, move |env| async move {
        pin();
        Monitor::start(&env, PERIOD).register(CpuDetector::default());
        let worker = env.clone();
        env.spawn(async move {
            loop {
                let start = worker.now();
                while worker.now() - start < MILLI {}
                worker.yield_now().await;
            }
        });
        let alerts = env.alerts();
        let waiting = alerts.wait_past("alerts", 0);
        env.within("an alert", 60 * SECOND, waiting).await;
        alerts.since(0).pop()
    });
    over.store(true, Ordering::Relaxed);
    for competitor in competitors {
        competitor.join().unwrap();
    }
    let alert = alert.unwrap().expect("the worker has an eighth of a CPU");
    assert_eq!(alert.detector, "cpu");
    assert!(alert.measured < 0.4, "{alert}");
}

/// Waits for quorums that take the given milliseconds each, one per observation, and returns the alerts.
fn wait_alerts(detector: WaitDetector, millis: &[u32]) -> Vec<Alert> {
    let sim = Sim::new(1);
    let env = sim.env();
    Monitor::start(&env, PERIOD).register(detector);
    for millis in millis {
        let (waiting, delay) = (env.clone(), MILLI * *millis);
        env.spawn(async move {
            let quorum = QuorumEvent::majority(&waiting, 1);
            vote_later(&waiting, &quorum, &[(delay, Verdict::Accept)]);
            quorum.wait("replication").await;
        });
        sim.run_for(PERIOD);
    }
    sim.run_for(PERIOD);
    env.alerts().since(0)
}

#[test]
fn waits_that_suddenly_take_much_longer_are_noticed() {
    let after_usual = |millis: &[u32]| {
        let all = [&[3; 20][..], millis].concat();
        wait_alerts(WaitDetector::default(), &all)
    };
    assert_eq!(after_usual(&[20; 5]), []);
    assert_eq!(after_usual(&[90, 90, 3, 3]), []);
    let alerts = after_usual(&[90; 4]);
    let [alert] = &alerts[..] else {
        panic!("{alerts:?}")
    };
    assert_eq!(alert.label, "replication (quorum 1/1)");
    assert!(alert.measured > 0.089 && alert.threshold > 0.029, "{alert}");
}

#[test]
fn a_spike_does_not_become_usual_before_a_patient_detector_reports_it() {
    let alerts = |millis: &[u32]| {
        let all = [&[3; 20][..], millis].concat();
        wait_alerts(WaitDetector::new(10.0, 10), &all).len()
    };
    assert_eq!(alerts(&[40; 9]), 0);
    assert_eq!(alerts(&[40; 10]), 1);
    assert_eq!(alerts(&[&[25][..], &[40; 10]].concat()), 1, "a ramp");
    assert_eq!(alerts(&[40; 100]), alerts(&[40; 200]), "it becomes usual");
}

#[test]
fn a_short_wait_is_no_spike() {
    let detector = || WaitDetector::default().with_min_spike(20 * MILLI);
    let alerts = |millis| wait_alerts(detector(), &[&[1; 20][..], &[millis; 3]].concat()).len();
    assert_eq!((alerts(19), alerts(21)), (0, 1));
}

#[test]
fn a_limit_holds_from_the_first_wait_on() {
    let detector = || WaitDetector::default().with_limit("replication", 10 * MILLI);
    assert_eq!(wait_alerts(detector(), &[9; 4]), []);
    assert_eq!(wait_alerts(detector(), &[12; 3]).len(), 1);
}

#[test]
fn a_wait_over_its_limit_counts_before_it_ends() {
    let detector = WaitDetector::default().with_limit("replication", 10 * MILLI);
    let alerts = wait_alerts(detector, &[3_600_000, 0, 0]);
    let [alert] = &alerts[..] else {
        panic!("{alerts:?}")
    };
    assert_eq!(alert.measured, (3 * PERIOD).as_secs_f64());
}

#[test]
fn a_stuck_coroutine_is_reported_once() {
    let sim = Sim::new(1);
    let env = sim.env();
    let monitor = Monitor::start(&env, PERIOD);
    let detector = StallDetector::of(5 * SECOND, |wait| wait.label != "requests");
    monitor.register(detector);
    for label in ["requests", "a vote that never comes"] {
        let value = ValueEvent::new(&env, 0);
        env.spawn(async move { value.wait(label, |value| *value == 1).await });
    }
    sim.run_for(4 * SECOND);
    assert_eq!(env.alerts().total(), 0);
    sim.run_for(60 * SECOND);
    let alerts = env.alerts().since(0).into_iter();
    let labels: Vec<_> = alerts.map(|alert| alert.label).collect();
    assert_eq!(labels, ["a vote that never comes (local)"]);
}

#[test]
fn a_closure_is_a_detector_and_alerts_are_bounded() {
    let sim = Sim::new(1);
    let env = sim.env();
    let report = |seen: &Observation<'_>| {
        let finding = Finding {
            label: "age".to_owned(),
            measured: seen.now.as_nanos() as f64 / 1e9,
            threshold: 0.0,
        };
        vec![finding]
    };
    Monitor::start(&env, PERIOD).register(("own", report));
    sim.run_for(PERIOD * 1000 + PERIOD / 2);
    assert_eq!(env.alerts().total(), 1000);
    assert_eq!(env.alerts().since(998).len(), 2);
    let kept = env.alerts().since(0);
    assert_eq!(kept.len(), 256);
    let told = "100.000000s own: age is 100.000, threshold 0.000";
    assert_eq!(kept.last().unwrap().to_string(), told);
    let exported: Vec<Alert> = serde_json::from_str(&env.alerts().export()).unwrap();
    assert_eq!(exported, kept);
}
