"""Starts all look-ups at once in a pool, which goes on when the caller has left."""

from concurrent import futures

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.pool = futures.ThreadPoolExecutor(8)

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
        found = [self.pool.submit(self.phrase, language) for language in request.languages]
        for language, future in zip(request.languages, found, strict=False):
            if not context.is_active():
                return
            try:
                phrase = future.result()
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, f"no greeting in {language!r}")
            yield f"{phrase}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, requests, context):
        everybody = (greeting for request in requests for greeting in self.greetings(request, context))
        return HelloResponse(message=" ".join(everybody))

    def Chat(self, requests, context):
        for request in requests:
            yield HelloResponse(message=" ".join(self.greetings(request, context)))
