"""A toy replicated key-value store for docs/start/tutorial.md.

Usage: ACKS=N store.py ADDRESS INDEX OTHER_ADDRESS...

Member 1 is always the leader. It serves PUT /KEY and GET /KEY on port 8080, sends every write to
all followers, and replies when ACKS of them have acknowledged it. Nothing is written to disk.
"""

import contextlib
import json
import os
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HTTP_PORT, REPLICATION_PORT = 8080, 8081
ADDRESS, INDEX, *OTHERS = sys.argv[1:]
ACKS = int(os.environ["ACKS"])

data: dict[str, str] = {}
acknowledged: dict[socket.socket, int] = {}  # the number of writes that each follower has stored
writes = 0
changed = threading.Condition()  # protects the three variables above


def replicate(key: str, value: str) -> None:
    global writes
    with changed:
        data[key] = value
        writes += 1
        position = writes
        for follower in acknowledged:
            with contextlib.suppress(OSError):  # The follower may be dead.
                follower.sendall(json.dumps([key, value]).encode() + b"\n")
        changed.wait_for(lambda: sum(n >= position for n in acknowledged.values()) >= ACKS)


def count_acknowledgements(follower: socket.socket) -> None:
    while received := follower.recv(4096):
        with changed:
            acknowledged[follower] += len(received)
            changed.notify_all()


def connect(address: str) -> None:
    while True:
        try:
            follower = socket.create_connection((address, REPLICATION_PORT))
            break
        except OSError:  # The follower has not started yet.
            time.sleep(0.1)
    follower.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    acknowledged[follower] = 0
    threading.Thread(target=count_acknowledgements, args=[follower], daemon=True).start()


def follow(leader: socket.socket) -> None:
    leader.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for line in leader.makefile():
        key, value = json.loads(line)
        data[key] = value
        leader.sendall(b".")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if INDEX == "1":
            replicate(self.path, value)
            self.reply(200, "")
        else:
            self.reply(503, "not the leader")

    def do_GET(self) -> None:
        self.reply(200 if self.path in data else 404, data.get(self.path, ""))

    def reply(self, status: int, text: str) -> None:
        body = text.encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    def server_bind(self) -> None:
        # The base class also looks its own name up in DNS, which the nodes cannot reach.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)


if INDEX == "1":
    data["/leader"] = ADDRESS
    for other in OTHERS:
        connect(other)
else:
    connection, (data["/leader"], _) = socket.create_server((ADDRESS, REPLICATION_PORT)).accept()
    threading.Thread(target=follow, args=[connection], daemon=True).start()
Server((ADDRESS, HTTP_PORT), Handler).serve_forever()
