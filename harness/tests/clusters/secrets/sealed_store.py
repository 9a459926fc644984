"""A store that is sealed until it hands out a token, and that logs and quotes all its secrets."""

import json
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

ADDRESS, PORT, CONFIG, *GIVEN = sys.argv[1:]
GIVEN += [Path(CONFIG).read_text(), os.environ["DB_PASSWORD"], os.environ["PIN_PASSWORD"]]
ODD = "HUSH env '\"$(exit) {key}&"
print("started with", *GIVEN, flush=True)
assert GIVEN == [ODD, "--token=HUSH-argument", "a://me:HUSH-url@b", "HUSH-file", "HUSH-set", "1"]
values: dict[str, str] = {}
token = ""


class Handler(BaseHTTPRequestHandler):
    def reply(self, status: int, body: str = "") -> None:
        print(status, self.path, *self.headers.values(), flush=True)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        global token
        url = urlsplit(self.path)
        if url.path == "/unseal":
            token = f"HUSH-form-{time.time_ns()}"
            self.reply(200, json.dumps({"root": token}))
        elif self.headers["X-Login"] != token:
            self.reply(503, f"sealed, despite {self.headers['X-Login']}")
        elif url.path == "/state":
            self.reply(200, f"term 7\nlogin {token}\n")
        elif parse_qs(url.query) != {"odd": [ODD]}:
            self.reply(400)
        else:
            self.reply(200 if url.path in values else 404, values.get(url.path, ""))

    def do_PUT(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        assert (body["odd"], self.headers["Authorization"]) == (ODD, "Bearer HUSH-header")
        if self.path.endswith("3"):
            self.reply(500, f"not even for {self.headers['Authorization']}")
        else:
            values[self.path] = body["value"]
            self.reply(200)


ThreadingHTTPServer((ADDRESS, int(PORT)), Handler).serve_forever()
