"""Nested loops; after a break it asks for the last heard revision once more, which may have held several changes."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def replace(table, fresh):
    for key in set(table) - set(fresh):
        del table[key]
    table.update(fresh)


def apply(table, key, value):
    if value is None:
        table.pop(key, None)
    else:
        table[key] = value


def load(url, prefix):
    while True:
        try:
            return read(url, prefix)
        except OSError:
            time.sleep(0.2)


def follow(url, prefix, table, start):
    while True:
        try:
            for start, key, value in changes(url, prefix, start):
                apply(table, key, value)
        except Compacted:
            return
        except OSError:
            time.sleep(0.2)


def mirror(url, prefix, table):
    while True:
        fresh, revision = load(url, prefix)
        replace(table, fresh)
        follow(url, prefix, table, revision + 1)
