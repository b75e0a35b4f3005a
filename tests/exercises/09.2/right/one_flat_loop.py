"""One loop, and one lease that is also kept alive while waiting; a new one only when it is over."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    lease, token = grant(url, 2), None
    while True:
        if not keep_alive(url, lease):
            lease, token = grant(url, 2), None
        if token is None:
            token = create(url, "leader", me, lease)
            if token is None:
                time.sleep(0.2)
        elif (text := work()) is None:
            revoke(url, lease)
            return
        elif not put_if_leader(url, "schedule", text, "leader", token):
            token = None
