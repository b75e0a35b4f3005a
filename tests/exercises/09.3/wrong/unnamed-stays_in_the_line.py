"""Returns after a False, and leaves its place to the end of the session."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    name = uuid.uuid4().hex
    while True:
        try:
            client.sync("/line")  # also what I may have asked for before a connection broke
            line = sorted(client.get_children("/line"), key=lambda place: place[-10:])
            mine = [place for place in line if place.startswith(name)]
            if not mine:
                client.create(f"/line/{name}-", ephemeral=True, sequence=True)
                continue
            before = line.index(mine[0]) - 1
            changes = queue.Queue()
            if not client.exists("/line/" + line[max(before, 0)], watch=changes.put):
                continue
            if before >= 0:
                changes.get()  # the one before me has gone, or the connection
                continue
            while changes.empty():
                if not work():
                    return  # the place is ephemeral
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)
