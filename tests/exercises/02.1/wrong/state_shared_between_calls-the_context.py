"""Keeps the context on self: an older call asks the newer one's whether its caller is there."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        self.context = context
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
        for language in request.languages:
            if not self.context.is_active():
                return
            try:
                phrase = self.phrase(language)
            except KeyError:
                self.context.abort(grpc.StatusCode.NOT_FOUND, f"no greeting in {language!r}")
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
