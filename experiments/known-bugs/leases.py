"""An adapter (docs/reference/adapter.md) that attaches every key to an etcd lease, which it keeps alive.

The lease is renewed at each member that is a follower at the start. Followers pass a renewal on to whoever leads.
"""

import base64
import http.client
import json
import sys
import threading
import time
from typing import Any
from urllib.parse import urlsplit

LEASE_SECONDS = 5


def call(host: str, path: str, **request: object) -> Any:
    connection = http.client.HTTPConnection(host, 2379, timeout=1)
    try:
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(response.read().decode())
        return json.load(response)
    finally:
        connection.close()


def keep_alive(host: str, lease: str) -> None:
    while True:
        try:
            call(host, "lease/keepalive", ID=lease)
        except (OSError, ValueError, http.client.HTTPException):
            pass  # There is no leader at the moment.
        time.sleep(0.5)


def new_lease(host: str) -> str:
    lease: str = call(host, "lease/grant", TTL=LEASE_SECONDS)["ID"]
    leader = call(host, "maintenance/status")["leader"]
    for member in call(host, "cluster/member/list")["members"]:
        if member["ID"] != leader:
            follower = urlsplit(member["peerURLs"][0]).hostname
            threading.Thread(target=keep_alive, args=(follower, lease), daemon=True).start()
    return lease


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def main() -> None:
    host = lease = ""
    for line in sys.stdin:
        answer = "ok"
        try:
            match line.split():
                case ["connect", host, _]:
                    lease = lease or new_lease(host)
                case ["write", key, value]:
                    call(host, "kv/put", key=encoded(key), value=encoded(value), lease=lease)
                case ["read", key]:
                    found = call(host, "kv/range", key=encoded(key)).get("kvs")
                    answer = f"ok {base64.b64decode(found[0]['value']).decode()}" if found else "not-found"
        except (OSError, http.client.HTTPException) as error:
            answer = f"unavailable {error!r}"
        print(answer, flush=True)


main()
