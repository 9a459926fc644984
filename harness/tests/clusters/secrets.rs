//! Secrets reach the system unchanged, and appear nowhere else. Each of them contains the word `HUSH`.

use std::fs;
use std::path::Path;

use crate::support::lab::{LIGHT, Lab};
use crate::support::program::{Ended, Program};
use crate::support::store::install_store;
use crate::support::{PROGRAM, needs_program};

const EXPERIMENT: &str = r#"cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
secrets: {odd: {env: ODD}, license: {file: license.txt}}
targets:
  - command:
      name: store
      driver: http
      http:
        write:
          method: PUT
          path: /{key}
          headers: {Authorization: Bearer HUSH-header}
          json: '{"value": "{value}", "odd": "{secret:odd}"}'
        read: {method: GET, path: "/{key}?odd={secret:odd}", headers: &login {X-Login: "{secret:root}"}}
      port: 8080
      durability: unknown
      env: {DB_PASSWORD: HUSH-replaced, PIN_PASSWORD: "1", PYTHON: python3}
      files: {conf: "{secret:license}"}
      start: [sh, -c, "exec ${PYTHON} {folder}/store.py {address} --http --sealed {data}/conf {secret:odd} --token=HUSH-argument a://me:HUSH-url@b"]
      form:
        - python3
        - -c
        - import http.client as h; c = h.HTTPConnection("{address}:{port}"); c.request("GET", "/unseal"); print(c.getresponse().read().decode())
      form_secrets: {root: {json: /root}}
      ready: {http: &state "http://{address}:{port}/state", status: 503}
      leader: {http: *state, headers: *login, matches: term}
      term: {command: [sh, -c, "echo {secret:root} | grep -c .-form-"]}
      metrics: {http: *state, headers: *login, gauges: [term]}
      version: [echo, --token, HUSH-argument]
workload: {clients: 1, write: 50%, think: 20ms, keys: {uniform: {count: 20}}}
phases: {warmup: 0s, baseline: 2s}
"#;

const SET: &str = "--set=targets.store.env.DB_PASSWORD=HUSH-set";
const ODD: (&str, &str) = ("ODD", "HUSH env '\"$(exit) {key}&");

fn lab(test: &str) -> Option<Lab> {
    needs_program(test, "python3").then(|| {
        let lab = Lab::new(test);
        lab.file(EXPERIMENT);
        install_store(lab.path());
        fs::write(lab.path().join("license.txt"), "HUSH-file\n").unwrap();
        lab
    })
}

/// Runs depbench, which must not print a secret.
pub(crate) fn depbench(lab: &Lab, arguments: &[&str], env: &[(&str, &str)]) -> Ended {
    let mut command = lab.command(PROGRAM, arguments);
    command.envs(env.iter().copied());
    let ended = Program::start(command, lab.path()).end();
    ended.never_says(&["HUSH"]);
    ended
}

/// The names and contents of all files, none of which may hold a secret.
pub(crate) fn public_text(path: &Path) -> String {
    let content = match fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| public_text(&entry.unwrap().path()))
            .collect(),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned(),
    };
    let text = format!("{}\n{content}\n", path.display());
    // The bare word could occur in base64 by chance.
    let leak = text.lines().find(|line| {
        ["HUSH-", "HUSH e", "HUSH%"]
            .iter()
            .any(|secret| line.contains(secret))
    });
    assert_eq!(leak, None, "in {}", path.display());
    text
}

#[test]
fn no_file_or_message_holds_a_secret() {
    let Some(lab) = lab("secrets") else { return };
    let out = lab.out();
    let dir = out.to_str().unwrap();
    lab.valid(|| depbench(&lab, &["run", "experiment.yaml", SET, "--out", dir], &[ODD]));
    let logged = "started with *** --token=*** a://me:***@b *** *** 1\n";
    let written = public_text(&out);
    assert!(written.contains(logged) && written.contains("own-metrics.csv"));

    // The value from the command line was not stored, and the file's value must not be used in its place.
    let stored = out.join("experiment.yaml");
    let longer = fs::read_to_string(&stored)
        .unwrap()
        .replace("trials: 1", "trials: 2");
    fs::write(stored, longer).unwrap();
    let (resume, again) = (
        ["run", "--resume", dir],
        ("DEPBENCH_SECRET_DB_PASSWORD", "HUSH-set"),
    );
    depbench(&lab, &resume, &[])
        .expect(3)
        .says(&[again.0, "ODD is not set", "2 problems"]);
    depbench(&lab, &resume, &[ODD, again]);
    let written = public_text(&out.join("trials/store/2"));
    assert!(written.contains(logged) && !written.contains("AssertionError"));

    // A baseline as earlier versions wrote it.
    let metrics = fs::read_to_string(out.join("metrics.json")).unwrap();
    let old = metrics
        .replace("Bearer ***", "Bearer HUSH-before")
        .replace("{secret:token}", "HUSH-older");
    assert!(old.contains("HUSH-before") && old.contains("HUSH-older"));
    fs::write(lab.path().join("old.json"), old).unwrap();
    depbench(
        &lab,
        &[
            "compare",
            "old.json",
            dir,
            "--out",
            &format!("{dir}/compared"),
        ],
        &[],
    )
    .never_says(&["Authorization", "--token"]);
    assert!(public_text(&out).contains("compared/summary.md"));
    lab.assert_clean();
}

#[test]
fn failures_are_explained_without_secrets() {
    let Some(lab) = lab("secret-errors") else {
        return;
    };
    for (change, message) in [
        (
            "prepare=[sh, -c, 'echo no $0; false', --password=HUSH-prepare]",
            "no --password=***",
        ),
        (
            "env.PIN_PASSWORD=HUSH-wrong",
            "started with *** --token=***",
        ),
        (
            "form_secrets.root.json=/other",
            "`form_secrets.root` selects nothing",
        ),
        (
            "prepare=[x, '{secret:root}', --token=HUSH-line]",
            "needed before `form` has printed `root`",
        ),
        ("stop=[x, '{secret:rot}']", "unknown secret `rot`"),
        (
            "leader.matches='{secret:odd}'",
            "this field cannot use a secret",
        ),
        (
            "metrics={command: [seq, -f, term %g, '200000'], gauges: [term]}",
            "printed more than 1 MiB",
        ),
    ] {
        let change = format!("--set=targets.store.{change}");
        depbench(&lab, &["check", "experiment.yaml", SET, &change], &[ODD]).says(&[message]);
    }
    lab.assert_clean();
}

#[test]
fn no_part_of_a_password_with_punctuation_is_in_results_or_live_logs() {
    if !needs_program("punctuation", "redis-server") {
        return;
    }
    let lab = Lab::new("punctuation");
    fs::write(lab.path().join("declared.txt"), "Wd5 (Hn38)&\"Ys61\n").unwrap();
    let run = lab.keep(&format!(
        r#"cluster: {{local: {{servers: 1, budget: none, pin: none, disk: shared}}}}
secrets: {{declared: {{file: declared.txt}}}}
targets:
  - command:
      name: store
      driver: redis
      port: 23119
      durability: memory
      login: {{password: "k7;Rt92mQzz81vw"}}
      files:
        redis.conf: |
          bind {{address}}
          port {{port}}
          requirepass k7;Rt92mQzz81vw
          masterauth p,Xc47]Lb05
        start: |
          #!/bin/sh
          TOKEN='Gv29'\''Jq74' awk '/requirepass|masterauth/ {{print "uses", $2, ENVIRON["TOKEN"]}}' "{{data}}/redis.conf"
          DB_PASSWORD=Fk83 sh -c 'echo "got $0 as" $(printf %s "$0" | base64)' '{{secret:declared}}'
          echo "Root Token: $(echo yM16 | tr My Zb)"
          exec redis-server "{{data}}/redis.conf"
      start: ["{{data}}/start"]
{LIGHT}phases: {{warmup: 0s, baseline: 1s}}
"#
    ));
    let node = format!("{}/s1", lab.results().environment().run);
    let live = lab.depbench(&["logs", &node]).end();
    live.expect(0);
    let (ended, stored) = (run.interrupt(), public_text(&lab.out()));
    for log in [&live.out, &stored] {
        for line in ["uses *** ***\n", "got *** as ***", "Root Token: ***\n"] {
            assert!(log.contains(line), "no {line} in {}", live.out);
        }
    }
    // Pictures and histograms could hold any four characters by chance.
    let text = format!("{live}{ended}{stored}");
    let words = text
        .split_whitespace()
        .filter(|word| word.len() < 100 && word.is_ascii());
    let text = Vec::from_iter(words).join(" ");
    for part in "k7;R Rt92 81vw Xc47 Lb05 Gv29 Jq74 Fk83 Hn38 Ys61 V2Q1 bZ16".split(' ') {
        assert!(!text.contains(part), "{part}");
    }
    assert!(!stored.contains("Rt92mQzz"));
    lab.assert_clean();
}
