"""Serve greetings until Ctrl-C. If the port is taken, pass another one to both programs."""

import contextlib
import sys
from concurrent import futures

import grpc
from grpc_reflection.v1alpha import reflection
from hello_stubs import messages, services

port = sys.argv[1] if len(sys.argv) > 1 else 50051


class Greeter(services.GreeterServicer):
    def SayHello(self, request, context):
        print("greeting", request.name)
        return messages.HelloResponse(message="Hello, " + request.name)


# Without this option, a second server could silently share the port.
server = grpc.server(futures.ThreadPoolExecutor(max_workers=8), options=[("grpc.so_reuseport", 0)])
services.add_GreeterServicer_to_server(Greeter(), server)
reflection.enable_server_reflection(["hello.Greeter"], server)  # This lets grpcurl list and call the service.
server.add_insecure_port(f"127.0.0.1:{port}")
server.start()
with contextlib.suppress(KeyboardInterrupt):
    print("listening on port", port)
    server.wait_for_termination()
server.stop(grace=None).wait()
