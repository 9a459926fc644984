"""An adapter for depbench (docs/reference/adapter.md). Replace `Client` by your system's client library."""

import sys
from http.client import HTTPConnection, HTTPException
from urllib.parse import quote


class Client:
    def __init__(self, host: str, port: int) -> None:
        self.connection = HTTPConnection(host, port)
        self.connection.connect()

    def call(self, method: str, key: str, value: str | None = None) -> str | None:
        self.connection.request(method, "/" + quote(key, safe=""), value)
        response = self.connection.getresponse()
        body = response.read().decode()
        if response.status == 404 and method == "GET":
            return None
        if response.status >= 300:
            raise RuntimeError(f"status {response.status}")
        return body


for line in sys.stdin:
    reply = "ok"  # This also answers "ping".
    try:
        match line.split():
            case ["connect", host, port]:
                client = Client(host, int(port))
            case ["write", key, value]:
                client.call("PUT", key, value)
            case ["read", key]:
                found = client.call("GET", key)
                reply = "not-found" if found is None else f"ok {found}"
    except (OSError, HTTPException) as error:
        reply = f"disconnected {error!r}"
    except RuntimeError as error:
        reply = f"error {error}"
    print(reply, flush=True)
