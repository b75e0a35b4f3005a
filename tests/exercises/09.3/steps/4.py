import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError

def stand_in_line(client, work):
    """Join the election under /line, and call work() while this candidate is the leader."""
    notifications = queue.Queue()
    candidate_id = uuid.uuid4().hex
    while True:
        try:
            znodes = sorted(client.get_children("/line"), key=lambda name: int(name[-10:]))
            own_znode = next((name for name in znodes if name.startswith(candidate_id)), None)
            if own_znode is None:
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
            time.sleep(0.1)
