"""SayHelloToAll joins the responses that SayHello gives to its requests."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        for language in request.languages:
            if not context.is_active():
                return
            try:
                word = self.phrase(language)
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, "unknown language")
            yield f"{word}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, request_iterator, context):
        return HelloResponse(message=" ".join(self.SayHello(request, context).message for request in request_iterator))

    def Chat(self, request_iterator, context):
        for request in request_iterator:
            yield self.SayHello(request, context)
