"""A store whose first member has the data, and whose others redirect to it: web_store.py OWN FIRST.

It ends its answers in all the ways that HTTP/1 allows, in turn, and sometimes closes a connection without notice.
"""

import itertools
import socketserver
import sys
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qs

OWN, FIRST = sys.argv[1:3]
VALUES: dict[str, bytes] = {}
ENDINGS = itertools.cycle(["length", "chunks", "close", "silent close"])


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        form = self.rfile.read(int(self.headers["Content-Length"])).decode()
        VALUES[self.path] = parse_qs(form)["value"][0].encode()
        self.answer(201, b"stored")

    def do_GET(self) -> None:
        value = VALUES.get(self.path)
        self.answer(200 if value else 404, value or b"no such key")

    def answer(self, status: int, body: bytes) -> None:
        self.send_response_only(status if OWN == FIRST else 307)
        self.send_header("Location", f"http://{FIRST}:8080{self.path}")
        ending = next(ENDINGS)
        if ending in ("length", "silent close"):
            self.send_header("Content-Length", str(len(body)))
        elif ending == "chunks":
            self.send_header("Transfer-Encoding", "chunked")
            parts = [body[:3], body[3:], b""]
            body = b"".join(b"%x\r\n%s\r\n" % (len(part), part) for part in parts)
        else:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)
        if ending == "silent close":
            # The client cannot notice this in time, because its next request has already arrived.
            self.rfile.peek(1)
            self.close_connection = True


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((OWN, 8080), Handler).serve_forever()
