"""Gives the name `table` to what it has read, and the dictionary that it was given stays empty."""

import time
from contextlib import suppress

from labsupport.services.etcd_client import read


def mirror(url, prefix, table):
    while True:
        with suppress(OSError):
            table, _ = read(url, prefix)
        time.sleep(0.5)
