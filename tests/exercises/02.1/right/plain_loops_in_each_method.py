"""A beginner's way: two small helpers, and each method has its own loops and its own look at is_active."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def check_name(self, request, context):
        if request.name == "":
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")

    def greet(self, name, language, context):
        try:
            return self.phrase(language) + ", " + name + "!"
        except KeyError:
            context.abort(grpc.StatusCode.NOT_FOUND, "no such language")

    def SayHello(self, request, context):
        self.check_name(request, context)
        parts = []
        for language in request.languages:
            if not context.is_active():
                return HelloResponse()
            parts.append(self.greet(request.name, language, context))
        return HelloResponse(message=" ".join(parts))

    def SayHelloInEach(self, request, context):
        self.check_name(request, context)
        for language in request.languages:
            if not context.is_active():
                return
            yield HelloResponse(message=self.greet(request.name, language, context))

    def SayHelloToAll(self, requests, context):
        everything = []
        for person in requests:
            self.check_name(person, context)
            for language in person.languages:
                if not context.is_active():
                    return HelloResponse()
                everything.append(self.greet(person.name, language, context))
        return HelloResponse(message=" ".join(everything))

    def Chat(self, requests, context):
        for request in requests:
            self.check_name(request, context)
            words = []
            for language in request.languages:
                if not context.is_active():
                    return
                words.append(self.greet(request.name, language, context))
            yield HelloResponse(message=" ".join(words))
