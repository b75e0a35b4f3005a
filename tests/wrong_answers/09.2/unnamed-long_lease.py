"""Takes a lease of ten seconds, so a dead leader is not replaced within five."""

import time

from labsupport.lessons.l09_leader_election.leases import create, grant, keep_alive, put_if, revoke


def lead(url, me, work):
    while True:
        lease = grant(url, ttl_s=10)
        token = create(url, "leader", me, lease)
        while token and keep_alive(url, lease):
            text = work()
            if text is None:
                revoke(url, lease)
                return
            if not put_if(url, "schedule", text, "leader", token):
                break
        revoke(url, lease)
        time.sleep(0.2)
