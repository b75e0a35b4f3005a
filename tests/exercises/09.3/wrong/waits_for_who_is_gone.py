"""Breaks “a dead one is replaced”: it does not look at what exists returns, and waits for ever when the one
before it has left between get_children and exists."""

import threading
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, leaving = uuid.uuid4().hex, False
    while True:
        try:
            line = sorted(client.get_children("/line"), key=lambda name: name[-10:])
            mine = [name for name in line if name.startswith(me)]
            if leaving:
                if not mine:
                    return
                client.delete(f"/line/{mine[0]}")
            elif not mine:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif line[0] == mine[0]:
                leaving = not work()
            else:
                gone = threading.Event()
                before = line[line.index(mine[0]) - 1]
                client.exists(f"/line/{before}", watch=lambda event, gone=gone: gone.set())
                gone.wait()
        except (ConnectionLoss, NoNodeError, SessionExpiredError):
            time.sleep(0.1)
