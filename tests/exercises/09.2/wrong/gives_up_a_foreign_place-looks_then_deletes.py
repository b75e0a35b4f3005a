"""Resigns by deleting the key if it reads its own name; frozen in between, it deletes the new leader's."""

import time

from labsupport.services.etcd_client import create, delete, get, grant, keep_alive, put_if_leader, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=2)
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if text is None:
                if get(url, "leader") == me:
                    delete(url, "leader")
                return
            if not put_if_leader(url, "schedule", text, "leader", token):
                break
        revoke(url, lease)
        time.sleep(0.2)
