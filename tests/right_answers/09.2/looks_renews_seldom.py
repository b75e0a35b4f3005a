"""Runs only when the key looks free, and renews by the clock, twice a second."""

import time

from labsupport.lessons.l09_leader_election.leases import create, get, grant, keep_alive, put_if, revoke


def lead(url, me, work):
    while True:
        while get(url, "leader") is not None:
            time.sleep(0.3)
        renewed = time.monotonic()
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        leading = token is not None
        while leading:
            text = work()
            if text is None:
                revoke(url, lease)
                return
            leading = put_if(url, "schedule", text, "leader", token)
            if leading and time.monotonic() - renewed > 0.5:
                renewed = time.monotonic()
                leading = keep_alive(url, lease)
