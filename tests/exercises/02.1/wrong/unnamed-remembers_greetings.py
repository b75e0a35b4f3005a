"""Whole greetings are remembered by their language, with the name of the one who was greeted first."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.ready = {}

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        for language in request.languages:
            if not context.is_active():
                return
            if language not in self.ready:
                try:
                    self.ready[language] = f"{self.phrase(language)}, {request.name}!"
                except KeyError:
                    context.abort(grpc.StatusCode.NOT_FOUND, language)
            yield self.ready[language]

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
