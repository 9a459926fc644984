# one unreplicated Valkey
name: valkey
driver: redis # who can speak to it; INFO also tells who leads
port: 6379
members: 1
reads: leader
durability: fsync # your own word: here `appendfsync always` makes it true
user: nobody
files:
  valkey.conf: |
    bind {address}
    port {port}
    dir "{data}"
    appendonly yes
    appendfsync always
    save ""
    # depbench admits only the nodes to a server.
    protected-mode no
start: [valkey-server, "{data}/valkey.conf"]
version: [valkey-server, --version]
