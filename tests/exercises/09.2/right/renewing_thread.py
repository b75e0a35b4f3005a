"""A thread renews the lease while the main loop works and writes under its token."""

import threading
import time

from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke


def renew(url, lease, done):
    while not done.wait(0.4) and keep_alive(url, lease):
        pass


def lead(url, me, work):
    while True:
        lease = grant(url, 2)
        token = create(url, "leader", me, lease)
        if token is None:
            time.sleep(0.25)
            continue
        done = threading.Event()
        threading.Thread(target=renew, args=(url, lease, done), daemon=True).start()
        try:
            while (text := work()) is not None:
                if not put_if_leader(url, "schedule", text, "leader", token):
                    break
            else:
                return
        finally:
            done.set()
            revoke(url, lease)
