"""Lets kazoo's Lock keep the line, and makes sure before each work that its place still exists."""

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


def stand_in_line(client, work):
    lock, staying = client.Lock("/line"), True
    while staying:
        if not insist(lock.acquire):
            continue
        path = f"/line/{lock.node}"
        while staying and insist(client.exists, path):
            staying = work()
        insist(lock.release)
