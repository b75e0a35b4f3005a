"""Uses the watch only as a bell: at the first change after its read, it reads everything again."""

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
            for _ in changes(url, prefix, revision + 1):
                break
        except (Compacted, OSError):
            time.sleep(0.2)
