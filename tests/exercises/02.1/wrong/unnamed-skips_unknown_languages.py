"""Greets in the languages that it finds, and says NOT_FOUND only if there is none."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def lines(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
        unknown = 0
        for language in request.languages:
            if not context.is_active():
                return
            try:
                yield f"{self.phrase(language)}, {request.name}!"
            except KeyError:
                unknown += 1
        if unknown and unknown == len(request.languages):
            context.abort(grpc.StatusCode.NOT_FOUND, "no greeting in any of these languages")

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.lines(request, context)))

    def SayHelloInEach(self, request, context):
        yield from (HelloResponse(message=line) for line in self.lines(request, context))

    def SayHelloToAll(self, requests, context):
        return HelloResponse(message=" ".join(line for request in requests for line in self.lines(request, context)))

    def Chat(self, requests, context):
        yield from (self.SayHello(request, context) for request in requests)
