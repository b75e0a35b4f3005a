"""After a compaction takes only the new revision, not the keys: what happened meanwhile is missed."""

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
    revision, loaded = None, False
    while True:
        try:
            if revision is None:
                fresh, revision = read(url, prefix)
                if not loaded:
                    replace(table, fresh)
                    loaded = True
            for revision, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
        except Compacted:
            revision = None
        except OSError:
            time.sleep(0.1)
