"""Makes a MongoDB server a replica set with the user `root`, through the exception for localhost."""
import os, socket, struct, time


def bson(fields):
    body = b""
    for name, value in fields.items():
        if isinstance(value, str):
            kind, data = 2, struct.pack("<i", len(value) + 1) + value.encode() + b"\0"
        else:
            kind, data = (3, bson(value)) if isinstance(value, dict) else (4, bson(dict(enumerate(value))))
        body += bytes([kind]) + f"{name}\0".encode() + data
    return struct.pack("<i", len(body) + 5) + body + b"\0"


def succeeds(command):
    body = bson({**command, "$db": "admin"})
    try:
        with socket.create_connection(("127.0.0.1", int(os.environ["PORT"]))) as server:
            server.sendall(struct.pack("<5ib", len(body) + 21, 0, 0, 2013, 0, 0) + body)
            return b"ok\0" + struct.pack("<d", 1) in server.recv(65536)
    except OSError:
        return False


for command in {"replSetInitiate": {}}, {"createUser": "root", "pwd": os.environ["PASSWORD"], "roles": ["root"]}:
    while not succeeds(command):
        time.sleep(0.1)
