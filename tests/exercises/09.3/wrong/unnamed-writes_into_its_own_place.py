"""Writes into its own place before each turn, and wakes the one who watches it."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, woken = uuid.uuid4().hex, queue.Queue()
    while True:
        try:
            client.sync("/line")
            line = sorted(client.get_children("/line"), key=lambda name: name[-10:])
            mine = next((name for name in line if name.startswith(me)), None)
            if mine is None:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif mine != line[0]:
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    woken.get()
            else:
                while True:
                    client.set(f"/line/{mine}", str(time.time()).encode())
                    if not work():
                        leave(client, f"/line/{mine}")
                        return
        except (ConnectionLoss, SessionExpiredError, NoNodeError):
            time.sleep(0.1)


def leave(client, path):
    while True:
        try:
            client.delete(path)
            return
        except NoNodeError:
            return
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)
