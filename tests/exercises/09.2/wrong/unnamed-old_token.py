"""Breaks “write each text to the key schedule”: the token of its first time is kept, so after it has lost the
place once and won it again, all its writes are refused."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    token = None
    while True:
        lease = grant(url, 2)
        won = create(url, "leader", me, lease)
        if not won:
            time.sleep(0.2)
            continue
        token = token or won
        while keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            put_if_leader(url, "schedule", text, "leader", token)
