"""Takes Compacted for a passing error, and asks for the same revision again. Breaks 'and when the history was
compacted meanwhile': it never gets on."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def load(url, prefix, table):
    fresh, revision = read(url, prefix)
    for key in set(table) - set(fresh):
        del table[key]
    table.update(fresh)
    return revision + 1


def mirror(url, prefix, table):
    start = None  # the revision from which on we have to hear; None: read first
    while True:
        try:
            if start is None:
                start = load(url, prefix, table)
            for revision, key, value in changes(url, prefix, start):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
                start = revision  # once more, if the connection breaks: one revision may change several keys
        except (Compacted, OSError):
            time.sleep(0.1)
