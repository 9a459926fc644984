"""An adapter for depbench (docs/reference/adapter.md) that sends each key to its shard of a Valkey Cluster."""

import sys

from valkey.cluster import ValkeyCluster
from valkey.exceptions import ValkeyClusterException, ValkeyError

# After a timeout, the library asks for the shards again. Both must fit into the workload's timeout.
TIMEOUT_SECONDS = 1


def carry_out(words: list[str]) -> str:
    global cluster
    match words:
        # The library soon knows every member, and to set it up again after each timeout would overload the clients.
        case ["connect", host, port] if cluster is None:
            cluster = ValkeyCluster(
                host,
                int(port),
                decode_responses=True,
                socket_timeout=TIMEOUT_SECONDS,
                cluster_error_retry_attempts=0,
                require_full_coverage=False,
            )
        case ["write", key, value] if cluster:
            cluster.set(key, value)
        case ["read", key] if cluster:
            found = cluster.get(key)
            return "not-found" if found is None else f"ok {found!s}"
        case ["write" | "read", *_]:
            return "disconnected there is no connection yet"
    return "ok"  # This also answers "ping".


cluster: ValkeyCluster | None = None
for line in sys.stdin:
    try:
        answer = carry_out(line.split())
    except (ValkeyError, ValkeyClusterException) as error:
        # Once it is connected, the library finds a new primary by itself.
        kind = "disconnected" if line.startswith("connect") else "error"
        answer = f"{kind} {error!r}"
    print(answer, flush=True)
