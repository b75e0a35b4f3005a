"""Breaks “Connections break at any moment”: the watch wakes it only for a DELETED event; when the connection
breaks, kazoo ends the watch with another event, and after that nobody ever wakes it."""

import threading
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError
from kazoo.protocol.states import EventType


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

                def watch(event, gone=gone):
                    if event.type == EventType.DELETED:
                        gone.set()

                if client.exists(f"/line/{before}", watch=watch):
                    gone.wait()
        except (ConnectionLoss, NoNodeError, SessionExpiredError):
            time.sleep(0.1)
