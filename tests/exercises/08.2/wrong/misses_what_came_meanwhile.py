"""After a break the keys are read again, and those that are gone stay."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    while True:
        try:
            found, revision = read(url, prefix)
            table.update(found)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except (OSError, Compacted):
            time.sleep(0.1)
