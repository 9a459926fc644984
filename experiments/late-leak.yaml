# yaml-language-server: $schema=depbench.schema.json
#
# This example has a bug that short faults cannot detect. The toy store below acknowledges a write when one of its two
# followers has it, and keeps the write until both have it. Once a follower is ten seconds behind, the leader searches its
# backlog on every write. That never happens in a fault of five seconds. It does happen in the one trial whose fault is
# longer, and depbench then continues with long faults (see docs/method/statistics.md).
#
# The run is meant to fail, after two to three minutes. It requires Python 3. To remove the bug, add:
#     --set targets.toy-store.env.LATE_S=1000

name: late-leak
description: A toy store that slows down once a follower is ten seconds behind.

cluster: {local: {servers: 3, clients: 1}}
targets:
  - command:
      name: toy-store
      driver: redis
      port: 7000
      user: nobody
      durability: memory
      lists: {others: {each: "{address}", between: ",", of: others}}
      env: {LATE_S: "10"}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{data}/store.py", "{address}", "{index}", "{others}"]
      files:
        store.py: |
          import asyncio, collections, itertools, os, sys, time

          address, index, others = sys.argv[1:]
          late = float(os.environ["LATE_S"])
          followers = []  # each is its connection, and the writes that it has not acknowledged


          async def replicate_to(other: str) -> None:
              while True:
                  try:
                      reader, writer = await asyncio.open_connection(other, 7001)
                      break
                  except OSError:
                      await asyncio.sleep(0.1)
              backlog = collections.deque()
              followers.append((writer, backlog))
              while acknowledged := await reader.read(1 << 16):
                  for _ in acknowledged:
                      backlog.popleft()[1].set()


          async def follow(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
              while writes := await reader.read(1 << 16):
                  writer.write(writes)


          async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
              while head := await reader.readline():
                  words = [await reader.readline() for _ in range(2 * int(head[1:]))]
                  if words[1] == b"SET\r\n" and followers:
                      now, replicated = time.monotonic(), asyncio.Event()
                      for follower, backlog in followers:
                          if backlog and now - backlog[0][0] > late:
                              max(sent for sent, _ in itertools.islice(backlog, 3000))
                          backlog.append((now, replicated))
                          follower.write(b".")
                      await replicated.wait()
                  writer.write(b"+OK\r\n")


          async def main() -> None:
              await asyncio.start_server(follow, address, 7001)
              server = await asyncio.start_server(serve, address, 7000)
              leading = others.split(",") if index == "1" else []
              await asyncio.gather(server.serve_forever(), *map(replicate_to, leading))


          asyncio.run(main())
workload: {clients: 32, connections: 32}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
faults:
  - name: stuck-follower
    type: {process.pause: {}}
    on: {role: follower}
expect: [{of: throughput, at_least: 0.8x}]
measure: {until: decided, longest: 4m}
