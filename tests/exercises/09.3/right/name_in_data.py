"""Keeps its uuid in the place's data; the first asks for its own place, with a timeout, before each work."""

import threading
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


def find(client, me):
    client.sync("/line")
    for name in client.get_children("/line"):
        try:
            if client.get(f"/line/{name}")[0] == me:
                return name
        except NoNodeError:
            pass


def stand_in_line(client, work):
    me, mine, tried = uuid.uuid4().bytes, None, False
    while True:
        try:
            if mine is None and tried:
                mine = find(client, me)
            if mine is None:
                tried = True
                mine = client.create("/line/place-", me, ephemeral=True, sequence=True).split("/")[-1]
            names = client.get_children("/line")
            if mine not in names:
                mine = None
            elif before := [name for name in names if name < mine]:
                gone = threading.Event()
                if client.exists(f"/line/{max(before)}", watch=lambda event, gone=gone: gone.set()):
                    gone.wait()
            else:
                while client.exists_async(f"/line/{mine}").get(timeout=1):
                    if not work():
                        return leave(client, f"/line/{mine}")
        except (ConnectionLoss, SessionExpiredError, client.handler.timeout_exception):
            time.sleep(0.1)
