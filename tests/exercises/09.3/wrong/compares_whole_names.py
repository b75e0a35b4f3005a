"""The line is sorted as it comes, by names that begin with something unique: here who comes later sorts first."""

import queue
import time

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    me, woken, stays = str(10**20 - time.time_ns()), queue.Queue(), True
    while True:
        try:
            line = sorted(client.get_children("/line"))
            mine = [name for name in line if name.startswith(me)]
            if not stays:
                for place in mine:
                    client.delete(f"/line/{place}")
                return
            if not mine:
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif mine[0] != line[0]:
                before = line[line.index(mine[0]) - 1]
                if client.exists(f"/line/{before}", watch=woken.put):
                    woken.get()
            else:
                stays = work()
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)  # done or not: the line says it
