"""Goes on at the next revision, and reads again only when that is gone."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    revision = None
    while True:
        try:
            if revision is None:
                found, revision = read(url, prefix)
                table.update(found)
                for key in [key for key in table if key not in found]:
                    table.pop(key)
            for at, key, value in changes(url, prefix, revision + 1):
                revision = at
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except Compacted:
            revision = None
        except OSError:
            time.sleep(0.1)
