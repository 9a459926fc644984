"""Checks what a local file system does, in a new folder that the argument names. It must run as root."""

import ctypes
import errno
import mmap
import os
import struct
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

USER, GROUP, TEAM = 4001, 4002, 4003
AT_FDCWD, RENAME_EXCHANGE = -100, 2


@contextmanager
def as_user() -> Iterator[None]:
    os.setgroups([TEAM])
    os.setegid(GROUP)
    os.seteuid(USER)
    yield
    os.seteuid(0)
    os.setegid(0)


def error_of(action: Callable[[], object]) -> object:
    try:
        action()
    except OSError as error:
        return error.errno
    return None


def extended_attributes() -> None:
    Path("tagged").touch()
    os.setxattr("tagged", "user.term", b"7" * 500)
    assert os.getxattr("tagged", "user.term") == b"7" * 500
    assert "user.term" in os.listxattr("tagged")
    assert error_of(lambda: os.setxattr("tagged", "user.term", b"", os.XATTR_CREATE)) == errno.EEXIST
    os.removexattr("tagged", "user.term")
    assert error_of(lambda: os.getxattr("tagged", "user.term")) == errno.ENODATA


def other_users() -> None:
    Path("private").touch(0o600)
    os.mkdir("team")
    os.chown("team", 0, TEAM)
    os.chmod("team", 0o770)
    with as_user():
        assert error_of(Path("private").read_text) == errno.EACCES
        assert error_of(Path("forbidden").touch) == errno.EACCES
        Path("team/file").touch()
        os.mkdir("team/folder")
        os.symlink("file", "team/link")
        assert error_of(lambda: os.chown("team/file", 0, 0)) == errno.EPERM
        assert os.stat("team/file").st_mode & 0o7777 == 0o644
        for change in (lambda: os.write(os.open("team/file", os.O_WRONLY), b"x"), lambda: os.truncate("team/file", 0)):
            os.chmod("team/file", 0o6755)
            change()
            assert os.stat("team/file").st_mode & 0o7777 == 0o755
    assert {(entry.lstat().st_uid, entry.lstat().st_gid) for entry in Path("team").iterdir()} == {(USER, GROUP)}


def access_control_lists() -> None:
    os.mkdir("shared")
    # The owner, one more user, the group, the mask and all others.
    entries = [(1, 7, 0), (2, 6, USER), (4, 0, 0), (16, 7, 0), (32, 0, 0)]
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    os.setxattr("shared", "system.posix_acl_default", acl)
    Path("shared/file").touch()
    with as_user():
        Path("shared/file").write_text("allowed")


def changing_names() -> None:
    os.makedirs("old/deep")
    Path("old/deep/a").write_text("a")
    Path("b").write_text("b")
    os.rename("old", "new")
    assert ctypes.CDLL(None).renameat2(AT_FDCWD, b"new/deep/a", AT_FDCWD, b"b", RENAME_EXCHANGE) == 0
    assert (Path("new/deep/a").read_text(), Path("b").read_text()) == ("b", "a")
    replaced = os.open("b", os.O_PATH)
    os.rename("new/deep/a", "b")
    assert Path(f"/proc/self/fd/{replaced}").read_text() == "a"
    folder = os.open("new/deep", os.O_RDONLY)
    assert os.listdir(folder) == []
    Path("new/deep/later").touch()
    assert os.listdir(folder) == ["later"]


def offsets_and_times() -> None:
    file = os.open("sparse", os.O_RDWR | os.O_CREAT | os.O_APPEND)
    os.ftruncate(file, 1 << 24)
    os.write(file, b"end")
    assert os.lseek(file, 0, os.SEEK_DATA) == 1 << 24
    with mmap.mmap(file, 4096) as mapped:
        mapped.write(b"start")
        mapped.flush()
    os.utime(file, ns=(0, -1_250_000_000))
    assert (os.stat(file).st_size, os.stat(file).st_mtime_ns) == ((1 << 24) + 3, -1_250_000_000)


os.umask(0o022)
os.mkdir(sys.argv[1])
os.chdir(sys.argv[1])
for check in (extended_attributes, other_users, access_control_lists, changing_names, offsets_and_times):
    check()
