"""When the connection breaks in its delete it starts over, and works again though it was told to leave."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, unsure = uuid.uuid4().hex, False
    while True:
        try:
            if unsure:
                client.sync("/line")
                unsure = False
            line = sorted(client.get_children("/line"), key=lambda name: name[-10:])
            mine = next((name for name in line if name.startswith(me)), None)
            if mine is None:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif mine == line[0]:
                if not work():
                    client.delete(f"/line/{mine}")
                    return
            else:
                woken = queue.Queue()
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    woken.get()
        except (ConnectionLoss, SessionExpiredError, NoNodeError):
            unsure = True
            time.sleep(0.1)
