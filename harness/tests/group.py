"""A group of HTTP stores with one of three flaws, which the variable FLAW names. The first member leads.

slow-member    Each member serves its own clients. One that has been stopped for a second needs 500 ms for each request from then on.
missed-writes  The leader sends each write to the followers that it can reach, and never makes up for the others.
deposed        The leader resigns 3 s after a silent follower has returned, and nobody succeeds it.

Usage: group.py ADDRESS MEMBER...
"""

import asyncio
import math
import os
import sys
import time

FLAW = os.environ["FLAW"]
ADDRESS, *MEMBERS = sys.argv[1:]
CLIENT_PORT, PEER_PORT = 8080, 8081


class Member:
    def __init__(self):
        self.values = {}
        self.followers = {}
        self.latency = 0.005
        self.leads_until = math.inf if ADDRESS == MEMBERS[0] else 0

    async def notice_pauses(self):
        while True:
            before = time.monotonic()
            await asyncio.sleep(0.1)
            if FLAW == "slow-member" and time.monotonic() - before > 1.1:
                self.latency = 0.5

    async def stay_connected(self, follower):
        was_lost = False
        while True:
            try:
                reader, writer = await asyncio.open_connection(follower, PEER_PORT)
                writer.write(b"ping\n")
                while await asyncio.wait_for(reader.readline(), 1):
                    self.followers[follower] = writer
                    if FLAW == "deposed" and was_lost:
                        self.leads_until = min(self.leads_until, time.monotonic() + 3)
                    await asyncio.sleep(0.1)
                    writer.write(b"ping\n")
            except (OSError, asyncio.TimeoutError):
                pass
            if writer := self.followers.pop(follower, None):
                was_lost = True
                writer.close()
            await asyncio.sleep(0.1)

    async def answer(self, method, path, body):
        leads = time.monotonic() < self.leads_until
        if path == "/role":
            return 200, "leader" if leads else "follower"
        if path == "/term":
            return 200, "1"
        if FLAW == "deposed" and not leads:
            return 503, ""
        await asyncio.sleep(self.latency)
        if method == "GET":
            return (200, self.values[path]) if path in self.values else (404, "")
        self.values[path] = body
        for follower in self.followers.values():
            follower.write(f"{path} {body}\n".encode())
        return 200, ""

    async def serve_client(self, reader, writer):
        try:
            while True:
                head = (await reader.readuntil(b"\r\n\r\n")).decode()
                length = head.lower().partition("content-length:")[2].partition("\r")[0]
                body = await reader.readexactly(int(length or 0))
                status, text = await self.answer(*head.split()[:2], body.decode())
                writer.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        except (OSError, EOFError):
            writer.close()

    async def serve_leader(self, reader, writer):
        try:
            while line := (await reader.readline()).decode().rstrip("\n"):
                if line == "ping":
                    writer.write(b"ok\n")
                else:
                    path, _, self.values[path] = line.partition(" ")
        except OSError:
            writer.close()


async def main():
    member = Member()
    await asyncio.start_server(member.serve_leader, ADDRESS, PEER_PORT)
    server = await asyncio.start_server(member.serve_client, ADDRESS, CLIENT_PORT, backlog=1024)
    followers = MEMBERS[1:] if ADDRESS == MEMBERS[0] else []
    await asyncio.gather(server.serve_forever(), member.notice_pauses(), *map(member.stay_connected, followers))


asyncio.run(main())
