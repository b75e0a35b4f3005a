"""SayHelloInEach does all the work, with takewhile to stop it; the other three are itertools and map on top of
it."""

from itertools import chain, takewhile

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


def merged(replies):
    return HelloResponse(message=" ".join(reply.message for reply in replies))


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def SayHelloInEach(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "name must not be empty")
        try:
            for phrase in map(self.phrase, takewhile(lambda _: context.is_active(), request.languages)):
                yield HelloResponse(message=f"{phrase}, {request.name}!")
        except KeyError as error:
            context.abort(grpc.StatusCode.NOT_FOUND, f"unknown language: {error}")

    def SayHello(self, request, context):
        return merged(self.SayHelloInEach(request, context))

    def SayHelloToAll(self, requests, context):
        wanted = takewhile(lambda _: context.is_active(), requests)
        return merged(chain.from_iterable(self.SayHelloInEach(request, context) for request in wanted))

    def Chat(self, requests, context):
        return map(lambda request: self.SayHello(request, context), requests)
