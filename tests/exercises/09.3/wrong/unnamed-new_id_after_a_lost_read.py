"""Finds its znode after a lost response to create, but takes any other error for the end of its session."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, SessionExpiredError


def stand_in_line(client, work):
    """Join the election under /line, and call work() while this candidate is the leader."""
    notifications = queue.Queue()
    candidate_id = uuid.uuid4().hex
    while True:
        is_creating = False
        try:
            znodes = sorted(client.get_children("/line"), key=lambda name: int(name[-10:]))
            own_znode = next((name for name in znodes if name.startswith(candidate_id)), None)
            if own_znode is None:
                is_creating = True
                client.create(f"/line/{candidate_id}-", ephemeral=True, sequence=True)
            elif own_znode == znodes[0]:
                if not work():
                    client.delete(f"/line/{own_znode}")
                    return
            else:
                predecessor = znodes[znodes.index(own_znode) - 1]
                if client.exists(f"/line/{predecessor}", watch=notifications.put):
                    notifications.get()
        except (ConnectionLoss, SessionExpiredError):
            if not is_creating:
                candidate_id = uuid.uuid4().hex
            time.sleep(0.1)
