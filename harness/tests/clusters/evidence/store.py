"""An HTTP store with a chosen flaw: FLAW=NAME store.py OWN FOLDER OTHER..."""

import gzip
import os
import socketserver
import sys
import threading
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler
from pathlib import Path

OWN, FOLDER, *OTHERS = sys.argv[1:]
FLAW = os.environ["FLAW"]
VALUES: dict[str, bytes] = {}
WRITES: list[float] = []


def copy(key: str, value: bytes) -> None:
    follower = HTTPConnection(OTHERS[0], 8080)
    follower.request("POST", key, value)
    follower.getresponse().read()
    follower.close()


def write(key: str, value: bytes) -> None:
    WRITES.append(time.monotonic())
    if FLAW == "lags":
        threading.Timer(1.5, VALUES.__setitem__, [key, value]).start()
    elif FLAW == "cuts":
        VALUES[key] = value[:40]
    elif FLAW == "compresses":
        VALUES[key] = gzip.compress(value)
    elif FLAW != "keeps-one-key" or key in VALUES or not VALUES:
        VALUES[key] = value
    if FLAW == "replicates" or (FLAW == "promotes-late" and len(WRITES) > 200):
        copy(key, value)
    if FLAW == "is-deposed" and len(WRITES) == 10:
        Path(FOLDER, "deposed").touch()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_PUT(self) -> None:
        write(self.path, self.body())
        self.answer(200)

    def do_POST(self) -> None:
        VALUES[self.path] = self.body()
        self.answer(200)

    def do_GET(self) -> None:
        value = VALUES.get(self.path, b"")
        self.answer(200 if value else 404, value)

    def body(self) -> bytes:
        return self.rfile.read(int(self.headers["Content-Length"]))

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((OWN, 8080), Handler).serve_forever()
