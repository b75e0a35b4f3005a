"""Stop the gRPC and Thrift servers that run in this process's own threads."""

from __future__ import annotations

import gc
import sys

from labsupport.services import thrift

STOP_TIMEOUT_S = 10.0


def stop_rpc_servers() -> None:
    """Stop every server from `grpc.server` or `serve_in_background`."""
    thrift.stop_background_servers()
    if grpc := sys.modules.get("grpc"):
        # Lessons start these with gRPC's own API, which keeps no list of its servers.
        # Avoid `gc.get_objects`. A collection while that list exists reverses the order of finalizers, and asyncio then
        # reports a reset of any of its streams as an exception that was never retrieved.
        kinds = grpc.Server.__subclasses__()
        for server in [each for each in gc.get_referrers(*kinds) if type(each) in kinds]:
            server.stop(grace=None).wait(STOP_TIMEOUT_S)
