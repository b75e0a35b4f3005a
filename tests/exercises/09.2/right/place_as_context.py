"""A context manager wins the place and always revokes; a refused write alone tells of the loss."""

import contextlib
import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


@contextlib.contextmanager
def place(url, me):
    while not (token := create(url, "leader", me, lease := grant(url, 2))):
        time.sleep(0.5)
    try:
        yield lease, token
    finally:
        revoke(url, lease)


def lead(url, me, work):
    while True:
        with place(url, me) as (lease, token):
            for text in iter(work, None):
                keep_alive(url, lease)
                if not put_if_leader(url, "schedule", text, "leader", token):
                    break
            else:
                return
