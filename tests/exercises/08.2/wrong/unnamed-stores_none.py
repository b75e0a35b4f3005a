"""Puts None into the table at a deletion: the key stays."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def replace(table, fresh):
    for key in set(table) - set(fresh):
        del table[key]
    table.update(fresh)


def mirror(url, prefix, table):
    while True:
        try:
            fresh, revision = read(url, prefix)
            replace(table, fresh)
            for _, key, value in changes(url, prefix, revision + 1):
                table[key] = value
        except (Compacted, OSError):
            time.sleep(0.1)
