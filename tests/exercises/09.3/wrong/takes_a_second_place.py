"""When the connection breaks while it takes a place, it takes one."""

import queue
import time

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    place, woken, stays = None, queue.Queue(), True
    while True:
        try:
            line = sorted(client.get_children("/line"))
            mine = [name for name in line if name == place]
            if not stays:
                for name in mine:
                    client.delete(f"/line/{name}")
                return
            if not mine:
                place = client.create("/line/n-", ephemeral=True, sequence=True)[-12:]
            elif mine[0] != line[0]:
                before = line[line.index(mine[0]) - 1]
                if client.exists(f"/line/{before}", watch=woken.put):
                    woken.get()
            else:
                stays = work()
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)  # done or not: the line says it
