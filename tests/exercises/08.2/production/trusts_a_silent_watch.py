"""Watches without a timeout, so it never notices a half-open connection."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    """Keep `table` equal to the keys and values that etcd stores under `prefix`. Never return."""
    while True:
        try:
            snapshot, revision = read(url, prefix)
            for deleted_key in table.keys() - snapshot.keys():
                del table[deleted_key]
            table.update(snapshot)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except (OSError, Compacted):
            time.sleep(0.1)  # A new read recovers from both kinds of error.
