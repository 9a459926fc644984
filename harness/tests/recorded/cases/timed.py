"""A store behind the Redis protocol whose service times are fixed, so that the true result of an experiment can be calculated.

The store is ill for as long as `process.pause` keeps interrupting it. The pauses are too short to matter by themselves, and the
options say what the illness does. Requests only sleep, so the speed of the machine hardly changes how long they take.
"""

import argparse
import asyncio
import contextlib
import itertools
import math
import os
import signal
import sys
import time

# The experiments pause the store every 100 ms, so a longer gap means that the fault was cleared.
LONGEST_GAP = 0.15

parser = argparse.ArgumentParser()
parser.add_argument("address")
parser.add_argument("--takes", type=float, default=40, help="the milliseconds that a request takes")
parser.add_argument("--workers", type=int, default=1000, help="how many requests are served at once")
parser.add_argument("--adds", type=float, default=0, help="the milliseconds that the illness adds to a request")
parser.add_argument("--fails", action="store_true", help="the illness makes requests fail")
parser.add_argument("--crashes", action="store_true", help="the illness ends the process")
parser.add_argument("--every", type=int, default=1, help="the illness hits only one in this many requests")
parser.add_argument("--only", choices=["GET", "SET"], help="the illness hits only this command")
parser.add_argument("--after", type=float, default=0, help="the seconds for which a fault must last to make the store ill")
parser.add_argument("--for-good", action="store_true", help="the store never recovers")
parser.add_argument("--exits", type=float, help="the seconds after the first request at which the process ends without a fault")
parser.add_argument("--starts", help="the flaws exist only in these starts of the store, such as 2,3")
parser.add_argument("--counter", help="the file in which the starts are counted")
options = parser.parse_args()

if options.starts:
    with open(options.counter, "ab") as counter:
        counter.write(b".")
        if str(counter.tell()) not in options.starts.split(","):
            options = parser.parse_args([options.address])

values = {}
requests = itertools.count()
workers = asyncio.Semaphore(options.workers)
first_pause = last_pause = -math.inf


def note_pause(*_):
    global first_pause, last_pause
    now = time.monotonic()
    if now - last_pause > LONGEST_GAP:
        first_pause = now
    last_pause = now


def is_ill():
    if options.for_good:
        return last_pause > -math.inf
    now = time.monotonic()
    return now - last_pause <= LONGEST_GAP and now - first_pause >= options.after


async def answer(command, key=None, value=None, *_):
    if command not in ("GET", "SET"):
        return b"+OK\r\n"
    if options.exits:
        asyncio.get_running_loop().call_later(options.exits, os._exit, 1)
    is_hit = is_ill() and options.only in (None, command) and next(requests) % options.every == 0
    if is_hit and options.crashes:
        print("panic: <b>no pilot", file=sys.stderr, flush=True)
        os._exit(2)
    async with workers:
        await asyncio.sleep((options.takes + is_hit * options.adds) / 1000)
    if is_hit and options.fails:
        return b"-ERR the store is ill\r\n"
    if command == "SET":
        values[key] = value
        return b"+OK\r\n"
    return b"$%d\r\n%b\r\n" % (len(values[key]), values[key]) if key in values else b"$-1\r\n"


async def read_word(reader):
    length = int((await reader.readline())[1:])
    return (await reader.readexactly(length + 2))[:length]


async def serve(reader, writer):
    with contextlib.closing(writer), contextlib.suppress(ConnectionError):
        while head := await reader.readline():
            command, *arguments = [await read_word(reader) for _ in range(int(head[1:]))]
            writer.write(await answer(command.decode(), *arguments))


async def main():
    signal.signal(signal.SIGCONT, note_pause)
    server = await asyncio.start_server(serve, options.address, 7000)
    await server.serve_forever()


asyncio.run(main())
