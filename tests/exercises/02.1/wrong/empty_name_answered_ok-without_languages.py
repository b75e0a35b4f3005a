"""Looks at the name in the loop over the languages, of which there may be none."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.known = {}

    def look_up(self, language, context):
        if language not in self.known:
            try:
                self.known[language] = self.phrase(language)
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, f"unknown language {language}")
        return self.known[language]

    def greetings(self, request, context):
        for language in request.languages:
            if not request.name:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
            if not context.is_active():
                return
            yield f"{self.look_up(language, context)}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, requests, context):
        return HelloResponse(message=" ".join(g for request in requests for g in self.greetings(request, context)))

    def Chat(self, requests, context):
        for request in requests:
            yield HelloResponse(message=" ".join(self.greetings(request, context)))
