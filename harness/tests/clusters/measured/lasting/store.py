"""An HTTP store that is ten times slower for good once it has been paused: store.py ADDRESS"""

import signal
import socketserver
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler

WAS_PAUSED = threading.Event()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_PUT(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(0.2 if WAS_PAUSED.is_set() else 0.02)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 64


signal.signal(signal.SIGCONT, lambda *_: WAS_PAUSED.set())
Server((sys.argv[1], 8080), Handler).serve_forever()
