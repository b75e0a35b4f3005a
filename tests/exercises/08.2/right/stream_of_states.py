"""A generator yields one whole state after the other; the table is emptied and filled from each."""

import time

from labsupport.services.etcd_client import Compacted, changes, read


def states(url, prefix):
    state, revision = read(url, prefix)
    yield state
    for _, key, value in changes(url, prefix, revision + 1):
        state = {name: held for name, held in {**state, key: value}.items() if held is not None}
        yield state


def mirror(url, prefix, table):
    while True:
        try:
            for state in states(url, prefix):
                table.clear()
                table.update(state)
        except Compacted:
            continue
        except OSError:
            time.sleep(0.25)
