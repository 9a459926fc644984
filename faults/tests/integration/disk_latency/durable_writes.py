"""Writes to a file in the way that the argument names: flags of `open`, and at most one action."""

import ctypes
import mmap
import os
import platform
import struct
import sys

BLOCK = 4096
IO_SETUP, IO_SUBMIT, IO_GETEVENTS = {"x86_64": (206, 209, 208), "aarch64": (0, 2, 4)}[platform.machine()]
IO_URING_SETUP, IO_URING_ENTER = 425, 426
IOCB_CMD_PWRITE, IOCB_CMD_FSYNC = 1, 2
IORING_OP_FSYNC, IORING_OP_WRITE = 3, 23
IORING_OFF_CQ_RING, IORING_OFF_SQES = 0x8000000, 0x10000000
SYNC_FILE_RANGE_WRITE_AND_WAIT = 7

libc = ctypes.CDLL(None, use_errno=True)
words = sys.argv[1].split()
flags = sum(getattr(os, word) for word in words if word.startswith("O_"))
action = "plain" if words[-1].startswith("O_") else words[-1]
file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT | flags)
os.ftruncate(file, BLOCK)
block = mmap.mmap(-1, BLOCK)
address = ctypes.addressof(ctypes.c_char.from_buffer(block))


def call(name: str, *arguments: object) -> int:
    result: int = getattr(libc, name)(*(ctypes.c_long(one) if isinstance(one, int) else one for one in arguments))
    assert result >= 0, os.strerror(ctypes.get_errno())
    return result


def aio(operation: int, buffer: int, length: int) -> None:
    context, event = ctypes.c_ulong(), (ctypes.c_int64 * 4)()
    call("syscall", IO_SETUP, 1, ctypes.byref(context))
    request = ctypes.c_char_p(struct.pack("16xHxxIQQ24x", operation, file, buffer, length))
    call("syscall", IO_SUBMIT, context, 1, ctypes.byref(request))
    call("syscall", IO_GETEVENTS, context, 1, 1, event, None)
    assert event[2] == length, event[2]


def uring(operation: int, buffer: int, length: int) -> None:
    parameters = (ctypes.c_uint32 * 30)()
    ring = call("syscall", IO_URING_SETUP, 1, parameters)
    tail, completions = parameters[11], parameters[25]
    entry = struct.pack("B3xi8xQI36x", operation, file, buffer, length)
    mmap.mmap(ring, len(entry), offset=IORING_OFF_SQES).write(entry)
    struct.pack_into("I", mmap.mmap(ring, tail + 4), tail, 1)
    call("syscall", IO_URING_ENTER, ring, 1, 1, 1, None, 0)
    (result,) = struct.unpack_from("8xi", mmap.mmap(ring, completions + 16, offset=IORING_OFF_CQ_RING), completions)
    assert result == length, result


def msync() -> None:
    with mmap.mmap(file, BLOCK) as mapped:
        mapped.write(b"entry")
        mapped.flush()


WRITES = {
    "RWF_SYNC": lambda: os.pwritev(file, [block], 0, os.RWF_SYNC),
    "RWF_DSYNC": lambda: os.pwritev(file, [block], 0, os.RWF_DSYNC),
    "msync": msync,
    "aio_write": lambda: aio(IOCB_CMD_PWRITE, address, BLOCK),
    "uring_write": lambda: uring(IORING_OP_WRITE, address, BLOCK),
}
SYNCS = {
    "plain": lambda: None,
    "fsync": lambda: os.fsync(file),
    "fdatasync": lambda: os.fdatasync(file),
    "directory": lambda: os.fsync(os.open(".", os.O_RDONLY)),
    "elsewhere": lambda: os.fsync(os.open("..", os.O_RDONLY)),
    "syncfs": lambda: call("syncfs", file),
    "sync": os.sync,
    "sync_file_range": lambda: call("sync_file_range", file, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT),
    "aio_fsync": lambda: aio(IOCB_CMD_FSYNC, 0, 0),
    "uring_fsync": lambda: uring(IORING_OP_FSYNC, 0, 0),
}

for _ in range(3):
    if action in WRITES:
        WRITES[action]()
    else:
        os.pwrite(file, block, 0)
        SYNCS[action]()
