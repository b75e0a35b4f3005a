"""Writes a deletion down like any other change: the key stays, with None for its value."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    while True:
        try:
            found, revision = read(url, prefix)
            for key in set(table) - set(found):
                del table[key]
            table.update(found)
            for _, key, value in changes(url, prefix, revision + 1):
                table[key] = value
        except (Compacted, OSError):
            time.sleep(0.1)
