"""Plain names; after a lost answer it finds its place by the session that owns it."""

import queue
import time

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


def take_place(client):
    def find_or_create():
        client.sync("/line")
        session = client.client_id
        if session is None:
            raise ConnectionLoss()
        for name in client.get_children("/line"):
            stat = client.exists(f"/line/{name}")
            if stat and stat.ephemeralOwner == session[0]:
                return f"/line/{name}"
        return client.create("/line/n-", ephemeral=True, sequence=True)

    try:
        return client.create("/line/n-", ephemeral=True, sequence=True)
    except (ConnectionLoss, SessionExpiredError):
        return insist(find_or_create)


def stand_in_line(client, work):
    path = take_place(client)
    while True:
        line = sorted(f"/line/{name}" for name in insist(client.get_children, "/line"))
        if path not in line:
            path = take_place(client)
        elif path == line[0]:
            if not work():
                return leave(client, path)
        else:
            woken = queue.Queue()
            try:
                if client.exists(line[line.index(path) - 1], watch=woken.put):
                    woken.get()
            except (ConnectionLoss, SessionExpiredError):
                time.sleep(0.1)
