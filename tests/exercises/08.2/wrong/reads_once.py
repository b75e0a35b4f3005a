"""What was there at the beginning, and no more."""

import time

from labsupport.services.etcd_client import Compacted, read


def mirror(url, prefix, table):
    while True:
        try:
            found, _ = read(url, prefix)
            for key in set(table) - set(found):
                del table[key]
            table.update(found)
            time.sleep(1e6)
        except (OSError, Compacted):
            time.sleep(0.1)
