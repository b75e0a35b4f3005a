"""Kazoo's own recipe Lock does the standing in line (a place under /line, a watch on the one before); around it
is what the recipe leaves out: to ask before each work whether the place is still there. (The recipe waits
longer after each break of the connection; the text sets no time for that.)"""

import time

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def still_there(client, lock):
    while True:
        try:
            return client.exists(f"/line/{lock.node}") is not None
        except ConnectionLoss:
            time.sleep(0.05)
        except SessionExpiredError:
            return False


def stand_in_line(client, work):
    while True:
        lock = client.Lock("/line")
        lock.acquire()
        while still_there(client, lock):
            if not work():
                lock.release()
                return
