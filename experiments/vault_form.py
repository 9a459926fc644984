"""Makes one cluster of the new Vault servers at the given URLs, and prints its root token."""

import json
import sys
import time
from http.client import HTTPConnection
from typing import Any

PATIENCE_SECONDS = 60


def post(url: str, path: str, token: str = "", **fields: object) -> Any:
    """Repeats a request while the server cannot serve it, as before its first election."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        connection = HTTPConnection(url.removeprefix("http://"))
        connection.request("POST", f"/v1/sys/{path}", json.dumps(fields), {"X-Vault-Token": token})
        response = connection.getresponse()
        body = response.read().decode()
        connection.close()
        if response.status < 300:
            return json.loads(body) if body else None
        if response.status < 500 or time.monotonic() > deadline:
            sys.exit(f"{url} answered {path} with status {response.status}: {body}")
        time.sleep(0.25)


def form(leader: str, *standbys: str) -> str:
    created = post(leader, "init", secret_shares=1, secret_threshold=1)
    (key,) = created["keys_base64"]
    token: str = created["root_token"]
    post(leader, "unseal", key=key)
    post(leader, "mounts/depbench", token, type="kv", options={"version": "1"})
    # This shortens the time for which a new member must be healthy before it may vote.
    post(leader, "storage/raft/autopilot/configuration", token, server_stabilization_time="2s")
    for standby in standbys:
        post(standby, "storage/raft/join", leader_api_addr=leader)
        post(standby, "unseal", key=key)
    return token


if __name__ == "__main__":
    print(form(*sys.argv[1:]))
