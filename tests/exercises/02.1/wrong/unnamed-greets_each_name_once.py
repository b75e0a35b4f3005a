"""The greetings to all are collected by name: of two requests for one name only the last is answered."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def text(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        return " ".join(self.greetings(request, context))

    def greetings(self, request, context):
        for language in request.languages:
            if not context.is_active():
                return
            try:
                phrase = self.phrase(language)
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, language)
            yield f"{phrase}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=self.text(request, context))

    def SayHelloInEach(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, requests, context):
        greeted = {request.name: self.text(request, context) for request in requests}
        return HelloResponse(message=" ".join(greeted.values()))

    def Chat(self, requests, context):
        for request in requests:
            yield HelloResponse(message=self.text(request, context))
