"""The course's etcd client reports the two failures of a watch that lesson 08 tells learners to check for."""

import pytest

from labsupport import Etcd, Proxy
from labsupport.services import etcd_client as etcd
from tests.support.waiting import LIMIT_S


def test_a_watch_reports_a_compaction_and_a_broken_connection():
    with Etcd().start(external=False) as server, Proxy(server.url) as proxy:
        compacted = etcd.put(server.url, "stock/apples", "6")
        latest = etcd.put(server.url, "stock/apples", "5")
        etcd.compact(server.url, latest)
        with pytest.raises(etcd.Compacted):
            next(etcd.changes(proxy.url, "stock/", compacted, idle_timeout_s=LIMIT_S))

        watch = etcd.changes(proxy.url, "stock/", latest, idle_timeout_s=LIMIT_S)
        assert next(watch) == (latest, "stock/apples", "5")
        proxy.reset()
        with pytest.raises(ConnectionError):
            next(watch)
