"""Campaigns in every round, and writes a refused schedule after its next election."""

import time

from labsupport.services.etcd_client import (
    create,
    grant,
    keep_alive,
    put_if_leader,
    revoke,
)


def lead(url, me, work):
    lease, token, pending = grant(url, 2), None, None
    while True:
        token = create(url, "leader", me, lease) or token
        if not keep_alive(url, lease):
            lease, token = grant(url, 2), None
        if token is None:
            time.sleep(0.2)
            continue
        if pending is None:
            pending = work()
            if pending is None:
                revoke(url, lease)
                return
        if put_if_leader(url, "schedule", pending, "leader", token):
            pending = None
        else:
            token = None  # The mistake: `pending` is kept, and written after the next election.
