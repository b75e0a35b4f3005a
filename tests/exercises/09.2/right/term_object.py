"""An object for each term, which raises when it is deposed; it also reads the key before each work."""

import time

from labsupport.services.etcd_client import create, get, grant, keep_alive, put_if_leader, revoke


class Deposed(Exception):
    pass


class Term:
    def __init__(self, url, me):
        self.url, self.me = url, me
        self.lease = grant(url, ttl_s=2)
        self.token = create(url, "leader", me, self.lease)

    def confirm(self):
        if not self.token or not keep_alive(self.url, self.lease) or get(self.url, "leader") != self.me:
            raise Deposed

    def write(self, text):
        if not put_if_leader(self.url, "schedule", text, "leader", self.token):
            raise Deposed


def lead(url, me, work):
    while True:
        term = Term(url, me)
        try:
            term.confirm()
            while (text := work()) is not None:
                term.write(text)
                term.confirm()
            return
        except Deposed:
            pass
        finally:
            revoke(url, term.lease)
        time.sleep(1)
