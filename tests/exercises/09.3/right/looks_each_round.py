"""One loop that reads the line, finds its own uuid in it, and joins, works, waits or leaves."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, leaving, unsure = uuid.uuid4().hex, False, False
    while True:
        try:
            if unsure:
                client.sync("/line")
                unsure = False
            line = sorted(client.get_children("/line"), key=lambda name: name[-10:])
            mine = next((name for name in line if name.startswith(me)), None)
            if leaving:
                if mine:
                    client.delete(f"/line/{mine}")
                return
            if mine is None:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif mine == line[0]:
                leaving = not work()
            else:
                woken = queue.Queue()
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    woken.get()
        except (ConnectionLoss, SessionExpiredError, NoNodeError):
            unsure = True
            time.sleep(0.1)
