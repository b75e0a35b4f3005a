"""Removes keys from the table while it iterates over it: if one was deleted during a break, a RuntimeError ends the
mirror."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    while True:
        try:
            fresh, revision = read(url, prefix)
            for key in table:
                if key not in fresh:
                    del table[key]
            table.update(fresh)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except (Compacted, OSError):
            time.sleep(0.1)
