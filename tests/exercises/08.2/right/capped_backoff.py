"""Triples its pause after each failure, up to 0.8 s."""

import logging
from time import sleep

from labsupport.services.etcd_client import Compacted, changes, read


def mirror(url, prefix, table):
    failures = 0
    while True:
        try:
            values, revision = read(url, prefix)
            failures = 0
            table.clear()
            table.update(values)
            for _, key, value in changes(url, prefix, revision + 1):
                if value is None:
                    table.pop(key, None)
                else:
                    table[key] = value
        except (OSError, Compacted) as error:
            logging.warning("etcd: %s", error)
            sleep(min(0.8, 0.05 * 3**failures))
            failures += 1
