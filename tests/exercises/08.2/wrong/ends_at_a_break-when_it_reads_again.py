"""Reads again after a compaction where nobody catches a broken connection."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    found, revision = read(url, prefix)
    table.update(found)
    while True:
        try:
            for at, key, value in changes(url, prefix, revision + 1):
                revision = at
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except Compacted:
            found, revision = read(url, prefix)
            table.clear()
            table.update(found)
        except OSError:
            time.sleep(0.1)
