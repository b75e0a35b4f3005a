"""A new lease for each try; renews before each work, writes under its token, revokes to resign."""

import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if_leader(url, "schedule", text, "leader", token):
                break
        revoke(url, lease)
        time.sleep(0.2)
