# NATS JetStream's key-value store, with a replica on every server
name: nats
driver: nats
endpoints: leader
port: 4222
reads: leader
durability: fsync
# A stream cannot have more replicas.
max_members: 5
user: nobody
lists:
  routes: {each: "nats://{address}:6222", between: ", "}
files:
  nats.conf: |
    server_name: {name}
    listen: "{address}:{port}"
    http: "{address}:8222"
    jetstream {store_dir: "{data}/jetstream", sync_interval: always}
  cluster.conf: |
    cluster {name: depbench, listen: "{address}:6222", routes: [{routes}]}
  make-bucket.py: |
    # Makes the stream behind a key-value bucket: make-bucket.py ADDRESS PORT REPLICAS
    import json, socket, sys, time
    address, port, replicas = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    stream = {
        "name": "KV_depbench", "subjects": ["$KV.depbench.>"], "storage": "file", "num_replicas": replicas,
        "max_msgs_per_subject": 1, "discard": "new", "allow_rollup_hdrs": True, "deny_delete": True,
        "allow_direct": True,
    }
    request = json.dumps(stream).encode()

    def refusal():
        try:
            server = socket.create_connection((address, port), timeout=5).makefile("rwb", buffering=0)
            server.write(b'CONNECT {"verbose": false}\r\nSUB made 1\r\n')
            server.write(b"PUB $JS.API.STREAM.CREATE.KV_depbench made %d\r\n%s\r\n" % (len(request), request))
            answer = next(line for line in server if line.startswith(b'{"type"'))
            return json.loads(answer).get("error", {}).get("description")
        except socket.timeout:
            return "no answer"

    # A new leader takes some peers for offline until they have reported to it.
    deadline = time.monotonic() + 50
    while (reason := refusal()) and time.monotonic() < deadline:
        time.sleep(0.25)
    sys.exit(reason)
# A single server must not be told of a cluster: it would wait for others.
prepare: [sh, -c, "test {count} = 1 || cat cluster.conf >> nats.conf"]
start: [nats-server, --config, "{data}/nats.conf"]
# Several servers are healthy once they have a leader of their own, without whom no bucket can be made.
ready: {http: "http://{address}:8222/healthz", json: /status, is: ok}
form: [python3, "{data}/make-bucket.py", "{address}", "{port}", "{count}"]
# The bucket has another leader than the servers.
leader:
  http: "http://{address}:8222/jsz?streams=true"
  json: /account_details/0/stream_detail/0/cluster/leader
  is: "{name}"
# Every server has a replica of the bucket, and names the same leader.
group:
  http: "http://{address}:8222/jsz?streams=true"
  json: /account_details/0/stream_detail/0/cluster/leader
version: [nats-server, --version]
