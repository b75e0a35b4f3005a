"""Notice that this process uses `grpc.aio`, whose messages are not observed."""

from __future__ import annotations

from contextlib import AbstractContextManager

from labsupport.observe.rpc.hooks import noticing, private_module
from labsupport.observe.rpc.observations import Report


def reporting_aio(report: Report) -> AbstractContextManager[None]:
    """Report each use during the block. Clients and servers send and receive everything through one function."""
    return noticing([(private_module("_cython.cygrpc"), "execute_batch")], "aio", report)
