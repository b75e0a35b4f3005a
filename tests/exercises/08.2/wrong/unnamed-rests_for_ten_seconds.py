"""Waits for ten seconds after a broken connection, to spare a store that is in trouble."""

import time

from labsupport.services.etcd_client import Compacted, changes, read

PAUSE_S = 10


def mirror(url, prefix, table):
    while True:
        try:
            fresh, revision = read(url, prefix)
            for key in set(table) - set(fresh):
                del table[key]
            table.update(fresh)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except Compacted:
            continue
        except OSError:
            time.sleep(PAUSE_S)
