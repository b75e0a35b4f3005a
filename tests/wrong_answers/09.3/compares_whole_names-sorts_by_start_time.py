"""Sorts by the whole name, which begins with the start time, so only a candidate who rejoins jumps the line."""

import queue
import time

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, leaving, unsure = str(time.time_ns()), False, False
    while True:
        try:
            if unsure:
                client.sync("/line")
                unsure = False
            line = sorted(client.get_children("/line"))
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
