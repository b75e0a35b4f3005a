"""Treats Compacted as a broken connection: asks for the forgotten revision for ever."""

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
    revision = None
    while True:
        try:
            if revision is None:
                fresh, revision = read(url, prefix)
                replace(table, fresh)
            for revision, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except (Compacted, OSError):
            time.sleep(0.1)
