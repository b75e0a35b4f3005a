"""Reads, follows from the next revision, and after any trouble reads again."""

import time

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
    while True:
        try:
            fresh, revision = read(url, prefix)
            replace(table, fresh)
            for _, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except (Compacted, OSError):
            time.sleep(0.1)
