"""An adapter for depbench (docs/reference/adapter.md) around the client library redis-py."""

import sys

import redis


def carry_out(words: list[str]) -> str:
    global client
    match words:
        case ["connect", host, port]:
            client = redis.Redis(host, int(port), decode_responses=True)
            client.ping()
        case ["write", key, value]:
            client.set(key, value)
        case ["read", key]:
            found = client.get(key)
            return "not-found" if found is None else f"ok {found}"
    return "ok"  # This also answers "ping".


client: "redis.Redis[str]"
for line in sys.stdin:
    try:
        answer = carry_out(line.split())
    except redis.ReadOnlyError:
        answer = "not-leader"
    except redis.ConnectionError as error:
        answer = f"disconnected {error!r}"
    except redis.RedisError as error:
        answer = f"error {error!r}"
    print(answer, flush=True)
