"""Runs only when the key looks free, and renews by the clock, twice a second."""

import time

from labsupport.services.etcd_client import create, get, grant, keep_alive, put_if_leader, revoke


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
            leading = put_if_leader(url, "schedule", text, "leader", token)
            if leading and time.monotonic() - renewed > 0.5:
                renewed = time.monotonic()
                leading = keep_alive(url, lease)
