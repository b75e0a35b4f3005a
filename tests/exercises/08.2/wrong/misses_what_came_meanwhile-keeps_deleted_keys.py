"""Only adds what it reads: a key deleted while it was away stays."""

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
            fresh, revision = read(url, prefix)
            table.update(fresh)
            for _, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except (Compacted, OSError):
            time.sleep(0.1)
