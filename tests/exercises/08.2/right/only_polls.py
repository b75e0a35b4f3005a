"""Does not watch: reads everything three times a second."""

import time

from labsupport.services.etcd_client import read


def replace(table, fresh):
    for key in set(table) - set(fresh):
        del table[key]
    table.update(fresh)


def mirror(url, prefix, table):
    while True:
        try:
            replace(table, read(url, prefix)[0])
        except OSError:
            pass
        time.sleep(0.3)
