"""After a compaction the keys are read again, and those that are gone stay."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    revision = 0
    while True:
        try:
            if not revision:
                found, revision = read(url, prefix)
                table.update(found)
            for at, key, value in changes(url, prefix, revision + 1):
                revision = at
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except Compacted:
            revision = 0
        except OSError:
            time.sleep(0.1)
