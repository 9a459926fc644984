"""A replicated log behind the Redis protocol, with waits that a test plants through the environment.

WAIT    whose acknowledgement a write needs: `majority`, `all`, or the `last` member's
ROUNDS  how many round trips a write takes
SYNC    who syncs the log: `all`, the `leader`, `none`, or all but `elsewhere` than in the data directory;
        with `late`, followers sync after they have acknowledged;
        with `background-fsync` or `background-dsync`, a thread syncs while the write appends a mark and goes on
"""

import asyncio
import collections
import os
import sys
import threading
import time

address, index, others, data = sys.argv[1:]
leads = index == "1"
peers = others.split(",") if leads and others else []
sync = os.environ["SYNC"]
folder = os.environ["ELSEWHERE"] if sync == "elsewhere" else data
log = os.open(folder + "/log" + index, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
followers = dict()


def append(entries):
    # A record of this size must not be mistaken for a flush outside the data directory.
    os.write(log, entries.ljust(1000))
    if sync in ("all", "elsewhere", "late") or (sync == "leader" and leads):
        os.fsync(log)
    elif sync.startswith("background"):
        threading.Thread(target=sync_in_background).start()
        time.sleep(0.01)
        os.write(log, b"mark")


def sync_in_background():
    if sync == "background-fsync":
        os.fsync(log)
    else:
        os.pwritev(log, [b"."], 0, os.RWF_DSYNC)


async def replicate_to(peer):
    while True:
        try:
            reader, writer = await asyncio.open_connection(peer, 7001)
            break
        except OSError:
            await asyncio.sleep(0.1)
    pending = collections.deque()
    followers[peer] = (writer, pending)
    while acknowledged := await reader.read(4096):
        for _ in acknowledged:
            pending.popleft().put_nowait(peer)


async def follow(reader, writer):
    while messages := await reader.read(4096):
        if sync == "late":
            writer.write(messages)
        if b"w" in messages:
            append(messages)
        if sync != "late":
            writer.write(messages)


def is_enough(answered):
    if os.environ["WAIT"] == "last":
        return peers[-1] in answered
    return len(answered) >= (len(peers) if os.environ["WAIT"] == "all" else (len(peers) + 1) // 2)


async def round_trip(message):
    answers, answered = asyncio.Queue(), set()
    for writer, pending in followers.values():
        pending.append(answers)
        writer.write(message)
    while not is_enough(answered):
        answered.add(await answers.get())


async def serve(reader, writer):
    while head := await reader.readline():
        words = [await reader.readline() for _ in range(2 * int(head[1:]))]
        if words[1] == b"GET\r\n":
            writer.write(b"$-1\r\n")
        elif words[1] != b"SET\r\n":
            writer.write(b"+OK\r\n")
        elif not leads:
            writer.write(b"-ERR not the leader\r\n")
        else:
            append(b"w")
            await round_trip(b"w")
            for _ in range(int(os.environ["ROUNDS"]) - 1):
                await round_trip(b".")
            writer.write(b"+OK\r\n")


async def main():
    print("member", index, "has started", flush=True)
    await asyncio.start_server(follow, address, 7001)
    replication = asyncio.gather(*map(replicate_to, peers))
    while len(followers) < len(peers):
        await asyncio.sleep(0.1)
    server = await asyncio.start_server(serve, address, 7000)
    await asyncio.gather(server.serve_forever(), replication)


asyncio.run(main())
