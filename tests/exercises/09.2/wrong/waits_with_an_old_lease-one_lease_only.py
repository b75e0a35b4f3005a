"""Gets one lease for all tries; once that is over, it can never be elected."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    lease = grant(url, ttl_s=2)
    while True:
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", text, "leader", token):
                break
        time.sleep(0.2)
