"""Creates its znode in a transaction, which the client sends as a `multi`."""

import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError


def stand_in_line(client, work):
    """Join the election under /line, and call work() while this candidate is the leader."""
    candidate_id = uuid.uuid4().hex
    notifications = queue.Queue()
    resigning = False

    while True:
        try:
            # Every step starts from a fresh listing, so an unknown outcome needs no special case.
            znodes = sorted(client.get_children("/line"), key=lambda name: int(name[-10:]))
            own_znode = next((name for name in znodes if name.startswith(candidate_id)), None)

            if resigning:
                if own_znode is None:
                    return
                client.delete(f"/line/{own_znode}")
            elif own_znode is None:
                transaction = client.transaction()
                transaction.create(f"/line/{candidate_id}-", ephemeral=True, sequence=True)
                transaction.commit()
            elif own_znode == znodes[0]:
                resigning = not work()
            else:
                predecessor = znodes[znodes.index(own_znode) - 1]
                if client.exists(f"/line/{predecessor}", watch=notifications.put):
                    notifications.get()
        except (ConnectionLoss, NoNodeError, SessionExpiredError):
            time.sleep(0.1)
