//! Targets with `login` and `tls`, from the experiment file to the results. The drivers' own tests cover each protocol.

use std::fs;

use crate::secrets::{depbench, public_text};
use crate::support::lab::Lab;

/// Each member makes a certificate of its own in each trial.
const COMMON: &str = r#"cluster: {local: {servers: 2, budget: none, pin: none, disk: shared}}
secrets: {pass: {file: password.txt}}
workload: {clients: 2, write: 50%, think: 20ms, keys: {uniform: {count: 20}}}
phases: {warmup: 0s, baseline: 2s}
targets:
  - command:
      name: store
      port: 8443
      durability: unknown
      login: {user: me, password: "{secret:pass}"}
      tls: {ca: "{data}/own.pem", server_name: "db{index}.test"}
      prepare: [openssl, req, -x509, -nodes, -newkey, ed25519, -subj, "/CN={name}", -addext, "subjectAltName=DNS:db{index}.test",
        -keyout, own.key, -out, own.pem]
"#;

const REDIS: &str = r#"      driver: redis
      endpoints: leader
      lists: {primary: {each: "replicaof {address} 6379", between: "", of: earlier}}
      files:
        redis.conf: |
          bind {address}
          protected-mode no
          tls-port {port}
          tls-cert-file own.pem
          tls-key-file own.key
          tls-auth-clients no
          repl-diskless-sync-delay 0
          user me on >{secret:pass} allkeys +@all
          {primary}
      start: [redis-server, redis.conf]
"#;

const HTTPS: &str = r#"      driver: http
      members: 1
      http: {write: {method: PUT, path: "/{key}", body: "{value}"}, read: {method: GET, path: "/{key}"}}
      ready: {http: "https://you:{secret:pass}@{address}:{port}/state", status: 401}
      metrics: {http: "https://{address}:{port}/state", gauges: [depth]}
      start: [python3, -u, server.py, "{secret:pass}"]
      files:
        server.py: |
          import base64, http.server, socketserver, ssl, sys
          values, password = {"/state": b"depth 7"}, sys.argv[1].lstrip("\ufeff")
          print("expects", password)
          class Handler(http.server.BaseHTTPRequestHandler):
              def do_GET(self):
                  login = self.headers.get("Authorization")
                  print("got", login)
                  if self.command == "PUT":
                      values[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
                  is_known = base64.b64decode(login[6:]).decode() == "me:" + password
                  self.send_response(401 if not is_known else 200 if self.path in values else 404)
                  self.end_headers()
                  self.wfile.write(values.get(self.path, b""))
              do_PUT = do_GET
          tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
          tls.load_cert_chain("own.pem", "own.key")
          socketserver.TCPServer.allow_reuse_address = True
          server = socketserver.ThreadingTCPServer(("{address}", {port}), Handler)
          server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
          server.serve_forever()
"#;

/// Returns the text of a valid run's results, after it has checked that a wrong password is named with these words.
fn run(test: &str, target: &str, refusal: &[&str]) -> String {
    let lab = Lab::new(test);
    lab.file(&format!("{COMMON}{target}"));
    fs::write(lab.path().join("password.txt"), "\u{feff}HUSH-file\r\n").unwrap();
    let out = lab.out();
    let arguments = ["run", "experiment.yaml", "--out", out.to_str().unwrap()];
    lab.valid(|| depbench(&lab, &arguments, &[]));
    let written = public_text(&out);

    fs::remove_dir_all(&out).unwrap();
    let wrong = ["--set=targets.store.login.password=HUSH-wrong"];
    depbench(&lab, &[&arguments[..], &wrong].concat(), &[])
        .says(refusal)
        .never_says(&["not ready"]);
    public_text(&out);
    lab.assert_clean();
    written
}

#[test]
fn status_queries_and_the_load_log_in_over_tls() {
    run(
        "login-redis",
        REDIS,
        &["cannot connect to store", "WRONGPASS"],
    );
}

#[test]
fn pages_use_tls_and_basic_logins_are_masked() {
    let written = run("login-https", HTTPS, &["cannot connect to", "Unauthorized"]);
    for expected in ["expects ***", "got Basic ***", "depth,gauge,7"] {
        assert!(written.contains(expected), "{expected}");
    }
    // These are `me:HUS` and `you:HU` in base64.
    assert!(!written.contains("bWU6SFVT") && !written.contains("eW91OkhV"));
}
