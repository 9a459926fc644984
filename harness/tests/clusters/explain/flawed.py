#!/usr/bin/env python3
"""A replicated log behind the Redis protocol, with one flaw that the variable FLAW plants.

Without a flaw, a write waits for one of the two followers. Each follower has a thread that sends to it from a short queue, and
one that falls further behind skips entries, as it would by a snapshot. The flaws are those of `depbench`'s diagnosis, by name.
"""

import collections
import contextlib
import os
import socket
import struct
import sys
import threading
import time

address, index, others, data = sys.argv[1:]
flaw = os.environ["FLAW"]
ENTRY, QUEUE, WINDOW = 8192, 128, 14
NUMBER = struct.Struct("Q")
changed = threading.Condition()
log = os.open(data + "/log", os.O_RDWR | os.O_CREAT)
followers = []
last = 0


def start(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def listen(port, work):
    listener = socket.create_server((address, port))
    # Small buffers fill within a short test.
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while True:
        start(work, listener.accept()[0])


class Follower:
    def __init__(self, peer):
        while True:
            with contextlib.suppress(OSError):
                self.link = socket.create_connection((peer, 7001))
                break
            time.sleep(0.1)
        self.link.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.queue = collections.deque(maxlen=None if flaw in ("unbounded-buffer", "memory-growth") else QUEUE)
        self.sent = self.acknowledged = 0
        self.has_overflowed = False
        self.has_work = threading.Event()
        start(self.send)
        start(self.receive)

    def offer(self, entry):
        if flaw == "blocked-sender":
            self.link.sendall(entry)
            return
        if len(self.queue) == QUEUE and not self.has_overflowed:
            self.has_overflowed = True
            print("<b>a follower is", QUEUE, "entries behind", flush=True)
        # This flaw slows the writes so much that plain entries would add up to hardly more than what allocators do anyway.
        self.queue.append(entry * 4 if flaw == "unbounded-buffer" else entry)
        self.has_work.set()
        if flaw == "unbounded-buffer":
            # Each write has work to do for all that is buffered.
            sum(range(100 * len(self.queue)))
        elif flaw == "costly-catch-up" and len(self.queue) > QUEUE / 2:
            sum(range(200_000))
        elif flaw == "stays-slow" and self.has_overflowed:
            time.sleep(0.01)

    def send(self):
        while self.has_work.wait() and not (flaw == "stays-behind" and self.has_overflowed):
            self.has_work.clear()
            while self.queue:
                self.link.sendall(self.next_entries())

    def next_entries(self):
        if flaw == "backlog-from-disk" and last - self.sent > QUEUE:
            with changed:
                # The log has no index, so an old entry is searched for from its start.
                for offset in range(0, self.sent * ENTRY, 16 * ENTRY):
                    os.pread(log, 16 * ENTRY, offset)
                self.sent += 1
                return os.pread(log, ENTRY, (self.sent - 1) * ENTRY)
        entries = [self.queue.popleft()[:ENTRY] for _ in range(min(len(self.queue), 16))]
        self.sent = NUMBER.unpack_from(entries[-1])[0]
        return b"".join(entries)

    def receive(self):
        while answers := self.link.recv(NUMBER.size * 512):
            with changed:
                self.acknowledged = NUMBER.unpack(answers[-NUMBER.size :])[0]
                changed.notify_all()


def follow(link):
    while entry := link.recv(ENTRY, socket.MSG_WAITALL):
        # A pause ends the wait for a whole entry early.
        while len(entry) < ENTRY:
            entry += link.recv(ENTRY - len(entry))
        if flaw == "no-spare-member" and index == "3" and (pause := 0.25 - time.monotonic() % 0.5) > 0:
            time.sleep(pause)
        sum(range(4000))
        link.sendall(entry[: NUMBER.size])


def write():
    global last
    enough = min if flaw == "waits-for-slow-member" else max
    with changed:
        if flaw == "flow-control":
            changed.wait_for(lambda: last - min(one.acknowledged for one in followers) < WINDOW)
        mine = last = last + 1
        entry = NUMBER.pack(mine).ljust(ENTRY, b"x")
        os.write(log, entry)
        for follower in followers:
            follower.offer(entry)
        changed.wait_for(lambda: enough(one.acknowledged for one in followers) >= mine)


def serve(client):
    with client, client.makefile("rb") as lines, contextlib.suppress(ConnectionError):
        while head := lines.readline():
            words = [lines.readline() for _ in range(2 * int(head[1:]))]
            if words[1] == b"SET\r\n" and not followers:
                client.sendall(b"-ERR not the leader\r\n")
                continue
            if words[1] == b"SET\r\n":
                write()
            client.sendall(b"$-1\r\n" if words[1] == b"GET\r\n" else b"+OK\r\n")


start(listen, 7001, follow)
if index == "1":
    followers.extend(map(Follower, others.split(",")))
listen(7000, serve)
