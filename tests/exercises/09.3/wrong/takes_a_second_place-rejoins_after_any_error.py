"""Forgets its znode after every error, and joins the queue again."""

import queue
import time

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    """Join the election under /line, and call work() while this candidate is the leader."""
    notifications = queue.Queue()
    own_znode = None
    while True:
        try:
            znodes = sorted(client.get_children("/line"), key=lambda name: int(name[-10:]))
            if own_znode not in znodes:
                path = client.create("/line/n-", ephemeral=True, sequence=True)
                own_znode = path.removeprefix("/line/")
            elif own_znode == znodes[0]:
                if not work():
                    client.delete(f"/line/{own_znode}")
                    return
            else:
                predecessor = znodes[znodes.index(own_znode) - 1]
                if client.exists(f"/line/{predecessor}", watch=notifications.put):
                    notifications.get()
        except (ConnectionLoss, SessionExpiredError):
            own_znode = None
            time.sleep(0.1)
