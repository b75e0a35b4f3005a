"""All phrases are looked up in one pool of two threads, so the third caller waits."""

from concurrent.futures import ThreadPoolExecutor

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.pool = ThreadPoolExecutor(max_workers=2)

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        for language in request.languages:
            if not context.is_active():
                return
            try:
                phrase = self.pool.submit(self.phrase, language).result()
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, language)
            yield f"{phrase}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, requests, context):
        return HelloResponse(
            message=" ".join(greeting for request in requests for greeting in self.greetings(request, context))
        )

    def Chat(self, requests, context):
        for request in requests:
            yield self.SayHello(request, context)
