import queue
import time
import uuid

from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError

def stand_in_line(client, work):
    """Join the election under /line, and call work() while this candidate is the leader."""
    notifications = queue.Queue()
    own_znode = None
    while True:
        znodes = sorted(client.get_children("/line"), key=lambda name: int(name[-10:]))
        if own_znode not in znodes:
            path = client.create("/line/n-", ephemeral=True, sequence=True)
            own_znode = path.removeprefix("/line/")
        elif own_znode == znodes[0]:
            work()
        else:
            time.sleep(0.1)
