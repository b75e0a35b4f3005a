"""Takes its neighbour's leaving for its turn, so it works beside the leader when one in the middle dies."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    me, leaving, unsure = uuid.uuid4().hex, False, False
    my_turn = False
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
                my_turn = False
                client.create(f"/line/{me}-", ephemeral=True, sequence=True)
            elif my_turn or mine == line[0]:
                leaving = not work()
            else:
                woken = queue.Queue()
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    my_turn = woken.get().type == "DELETED"
        except (ConnectionLoss, SessionExpiredError, NoNodeError):
            unsure = True
            time.sleep(0.1)
