"""Reads the line once, and waits for those ahead to go, from the nearest to the first."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def insist(call, *args, **kwargs):
    while True:
        try:
            return call(*args, **kwargs)
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)


def leave(client, path):
    try:
        insist(client.delete, path)
    except NoNodeError:
        pass


class Place:
    def __init__(self, client):
        self.client, self.prefix = client, f"{uuid.uuid4()}_"
        insist(self.join)

    def join(self):
        while True:
            self.client.sync("/line")
            line = sorted(self.client.get_children("/line"), key=lambda name: name.split("_")[-1])
            for number, name in enumerate(line):
                if name.startswith(self.prefix):
                    self.path, self.ahead = f"/line/{name}", line[:number]
                    return
            self.client.create(f"/line/{self.prefix}", ephemeral=True, sequence=True)

    def is_first(self):
        """Waits for its turn; False if the place is gone."""
        while self.client.exists(self.path):
            if not self.ahead:
                return True
            woken = queue.Queue()
            if self.client.exists(f"/line/{self.ahead[-1]}", watch=woken.put):
                woken.get()
            else:
                self.ahead.pop()
        return False


def stand_in_line(client, work):
    while True:
        place = Place(client)
        while insist(place.is_first):
            if not work():
                return leave(client, place.path)
