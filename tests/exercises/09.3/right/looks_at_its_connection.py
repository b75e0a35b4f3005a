"""It asks its client whether it is connected, and knows its places by their owner."""

import queue
import time

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def places(client):
    return sorted(client.get_children("/line"), key=lambda name: int(name.partition("-")[2]))


def owner(client, name):
    found = client.exists(f"/line/{name}")
    return found and found.ephemeralOwner


def take_part(client, work):
    if not client.connected:
        return False
    session = client.client_id[0]
    mine = next((name for name in places(client) if owner(client, name) == session), None)
    if mine is None:
        mine = client.create("/line/n-", ephemeral=True, sequence=True)[-12:]
    woken = queue.Queue()
    while (line := places(client))[0] != mine:
        if mine not in line:
            return False
        if client.exists("/line/" + line[line.index(mine) - 1], watch=woken.put):
            woken.get()
    while client.connected and client.client_id[0] == session:
        if not work():
            return True
    return False


def leave(client):
    for name in places(client):
        if owner(client, name) == client.client_id[0]:
            client.delete(f"/line/{name}")


def stand_in_line(client, work):
    done = False
    while True:
        try:
            done = done or take_part(client, work)
            if done:
                leave(client)
                return
        except (ConnectionLoss, SessionExpiredError):
            pass
        time.sleep(0.1)
