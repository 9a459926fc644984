"""An adapter for depbench (docs/reference/adapter.md) whose writes are confirmed publishes to a quorum queue.

With a host and a port as arguments, it creates the queue instead.
"""

import sys

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorException
from pika.exceptions import AMQPError, NackError

QUEUE = "bench"
# Nobody consumes, so the oldest messages are dropped. Otherwise the members' memory would grow without any fault.
MAX_MESSAGES = 1000


def connect(host: str, port: str) -> BlockingChannel:
    parameters = pika.ConnectionParameters(host, int(port), heartbeat=0, socket_timeout=1)
    opened = pika.BlockingConnection(parameters).channel()
    opened.confirm_delivery()
    return opened


def carry_out(words: list[str]) -> str:
    global channel
    match words:
        case ["connect", host, port]:
            channel = connect(host, port)
        case ["write", key, value]:
            channel.basic_publish("", QUEUE, f"{key} {value}".encode(), mandatory=True)
        case ["read", _]:
            return "error a queue has no keys to read"
    return "ok"  # This also answers "ping".


if sys.argv[1:]:
    arguments = {"x-queue-type": "quorum", "x-max-length": MAX_MESSAGES}
    connect(*sys.argv[1:]).queue_declare(QUEUE, durable=True, arguments=arguments)
    sys.exit()

channel: BlockingChannel
for line in sys.stdin:
    try:
        answer = carry_out(line.split())
    except NackError as error:
        answer = f"error {error!r}"
    except (AMQPError, AMQPConnectorException, OSError) as error:
        answer = f"disconnected {error!r}"
    print(answer, flush=True)
