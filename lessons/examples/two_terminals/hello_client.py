"""Call hello_server.py once per second, until Ctrl-C."""

import contextlib
import itertools
import sys
import time

import grpc
from hello_stubs import messages, services

port = sys.argv[1] if len(sys.argv) > 1 else 50051
options = [("grpc.max_reconnect_backoff_ms", 1000)]  # Try to reconnect about once per second.

with grpc.insecure_channel(f"127.0.0.1:{port}", options) as channel, contextlib.suppress(KeyboardInterrupt):
    stub = services.GreeterStub(channel)
    for number in itertools.count(1):
        try:
            print(stub.SayHello(messages.HelloRequest(name=f"visitor {number}"), timeout=10).message)
        except grpc.RpcError as error:
            print(f"the call for visitor {number} failed with {error.code().name}")
        time.sleep(1)
