"""Test the search for the gRPC servers that a notebook has started."""

import gc
import socket
import sys
import weakref
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from labsupport.services.rpc_servers import stop_rpc_servers


def test_a_running_server_is_found_and_stopped():
    with ThreadPoolExecutor() as threads:
        server = grpc.server(threads)
        address = "127.0.0.1", server.add_insecure_port("127.0.0.1:0")
        server.start()
        socket.create_connection(address).close()
        stop_rpc_servers()
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)


def test_the_search_keeps_no_garbage_alive():
    class Cycle:
        def __init__(self):
            self.itself = self

    survived = []

    def collect_after_search(frame, event, function):
        if event == "c_return" and function.__module__ == "gc":
            gc.collect()
            survived.append(garbage() is not None)

    gc.disable()
    try:
        garbage = weakref.ref(Cycle())
        sys.setprofile(collect_after_search)
        stop_rpc_servers()
    finally:
        sys.setprofile(None)
        gc.enable()
    assert survived == [False]
