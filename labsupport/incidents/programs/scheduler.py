"""Campaign for leadership, and dispatch the orders in etcd while this process is the leader."""

import json
import logging
import signal
import sys
import time

import settings

from labsupport.incidents import backend
from labsupport.services.etcd_client import create, delete, get, grant, keep_alive, read, revoke

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s", datefmt="%H:%M:%S")
signal.signal(signal.SIGTERM, lambda number, frame: sys.exit())
me = sys.argv[1]
url = settings.ETCD_URL


def lead(lease, token):
    while keep_alive(url, lease):
        orders, _ = read(url, "orders/")
        for key in sorted(orders):
            order = json.loads(orders[key])
            logging.info("preparing %s, items=%d", order["id"], order["items"])
            parcel = backend.prepare(order)
            if not keep_alive(url, lease):
                return
            backend.complete(parcel, token)
            delete(url, key)
            logging.info("dispatched %s", order["id"])
        time.sleep(settings.POLL_INTERVAL_S)


def campaign():
    lease = grant(url, ttl_s=settings.LEASE_TTL_S)
    try:
        token = create(url, settings.LEADER_KEY, me, lease)
        if token is not None:
            logging.info("elected with token %d", token)
            lead(lease, token)
            logging.warning("no longer the leader")
    finally:
        revoke(url, lease)


logging.info("started")
known_leader = None
while True:
    try:
        leader = get(url, settings.LEADER_KEY)
        if leader is None:
            campaign()
        elif leader != known_leader:
            logging.info("on standby")
        known_leader = leader
    except (OSError, backend.StaleToken) as error:
        logging.error("%s: %s", type(error).__name__, error)
        time.sleep(settings.RETRY_DELAY_S)
    time.sleep(settings.POLL_INTERVAL_S)
