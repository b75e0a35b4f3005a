"""After a compaction it watches from the oldest revision that is left."""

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
        except Compacted as gone:
            revision = gone.revision - 1
        except OSError:
            time.sleep(0.1)
