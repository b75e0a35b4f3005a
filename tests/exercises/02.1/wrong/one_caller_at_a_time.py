"""Puts a lock around each call, to be on the safe side."""

import threading

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase
        self.lock = threading.Lock()

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        for language in request.languages:
            if not context.is_active():
                return
            try:
                yield f"{self.phrase(language)}, {request.name}!"
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, language)

    def SayHello(self, request, context):
        with self.lock:
            return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        with self.lock:
            for greeting in self.greetings(request, context):
                yield HelloResponse(message=greeting)

    def SayHelloToAll(self, requests, context):
        with self.lock:
            return HelloResponse(message=" ".join(g for request in requests for g in self.greetings(request, context)))

    def Chat(self, requests, context):
        with self.lock:
            for request in requests:
                yield HelloResponse(message=" ".join(self.greetings(request, context)))
