"""After it has set the watch on its predecessor, it confirms that its own znode still exists before it waits.

This answer is model-written.
"""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, leaving = uuid.uuid4().hex, False
    while True:
        try:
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
                predecessor = line[line.index(mine) - 1]
                if client.exists(f"/line/{predecessor}", watch=woken.put) and client.exists(f"/line/{mine}"):
                    woken.get()
        except (ConnectionLoss, SessionExpiredError, NoNodeError):
            time.sleep(0.1)
