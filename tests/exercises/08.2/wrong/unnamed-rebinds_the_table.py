"""Gives the name table to what it has read: the caller's dictionary is never filled."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def apply(table, key, value):
    if value is None:
        table.pop(key, None)
    else:
        table[key] = value


def mirror(url, prefix, table):
    while True:
        try:
            table, revision = read(url, prefix)
            for _, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except (Compacted, OSError):
            time.sleep(0.1)
