"""Doubles its pause without a limit, and pauses with `Event.wait`."""

import threading

from labsupport.services.etcd_client import Compacted, changes, read


def replace(table, fresh):
    for key in set(table) - set(fresh):
        del table[key]
    table.update(fresh)


def apply(table, key, value):
    if value is None:
        table.pop(key, None)
    else:
        table[key] = value


def mirror(url, prefix, table):
    pause = 0.1
    while True:
        try:
            fresh, revision = read(url, prefix)
            replace(table, fresh)
            pause = 0.1
            for _, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except (Compacted, OSError):
            threading.Event().wait(pause)
            pause *= 2
