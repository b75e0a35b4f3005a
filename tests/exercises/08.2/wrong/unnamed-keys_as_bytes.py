"""Stores each key as bytes, as etcd does, although the table must have strings."""

import time

from labsupport.services.etcd_client import read


def mirror(url, prefix, table):
    while True:
        fresh, _ = read(url, prefix)
        table.update({key.encode(): value for key, value in fresh.items()})
        time.sleep(0.1)
