"""Reads everything again, but only once a minute."""

import time

from labsupport.services.etcd_client import read


def mirror(url, prefix, table):
    while True:
        try:
            found, _ = read(url, prefix)
            for key in set(table) - set(found):
                del table[key]
            table.update(found)
        except OSError:
            time.sleep(0.1)
            continue
        time.sleep(60)
