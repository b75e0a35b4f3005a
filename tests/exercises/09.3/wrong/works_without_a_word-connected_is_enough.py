"""Breaks “one works at a time”: it pauses while the client is not connected, and then goes on as the first
without a look whether its place has outlived the break."""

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
                while not leaving:
                    if client.connected:
                        leaving = not work()
                    else:
                        time.sleep(0.05)
            else:
                gone = threading.Event()
                before = line[line.index(mine[0]) - 1]
                if client.exists(f"/line/{before}", watch=lambda event, gone=gone: gone.set()):
                    gone.wait()
        except (ConnectionLoss, NoNodeError, SessionExpiredError):
            time.sleep(0.1)
