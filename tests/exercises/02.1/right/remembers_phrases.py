"""A phrase that was found once is remembered for all clients."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.known = {}

    def find(self, language, context):
        if language not in self.known:
            try:
                # Two clients may look it up side by side: both write the same.
                self.known[language] = self.phrase(language)
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, f"{language!r} is unknown")
        return self.known[language]

    def SayHelloInEach(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the name is empty")
        for language in request.languages:
            if not context.is_active():
                return
            yield HelloResponse(message=f"{self.find(language, context)}, {request.name}!")

    def SayHello(self, request, context):
        return self.SayHelloToAll([request], context)

    def SayHelloToAll(self, requests, context):
        replies = [reply.message for request in requests for reply in self.SayHelloInEach(request, context)]
        return HelloResponse(message=" ".join(replies))

    def Chat(self, requests, context):
        return (self.SayHello(request, context) for request in requests)
