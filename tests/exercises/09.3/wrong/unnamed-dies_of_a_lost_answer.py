"""Gives up its place again when the answer gets lost, and dies because the place is gone already."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    me, woken = uuid.uuid4().hex, queue.Queue()
    while True:
        try:
            line = sorted(client.get_children("/line"), key=lambda name: name[-10:])
            mine = [name for name in line if name.startswith(me)]
            if not mine:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif mine[0] != line[0]:
                before = line[line.index(mine[0]) - 1]
                if client.exists(f"/line/{before}", watch=woken.put):
                    woken.get()
            elif not work():
                client.retry(client.delete, f"/line/{mine[0]}")
                return
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)  # done or not: the line says it
