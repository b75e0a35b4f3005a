"""A thread of its own finds the phrases, and does not hear that the caller has left."""

import queue
import threading

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "empty name")
        found = queue.Queue()

        def work():
            try:
                for language in request.languages:
                    found.put(self.phrase(language))
                found.put(None)
            except KeyError as error:
                found.put(error)

        threading.Thread(target=work, daemon=True).start()
        while context.is_active() and (phrase := found.get()) is not None:
            if isinstance(phrase, KeyError):
                context.abort(grpc.StatusCode.NOT_FOUND, "unknown language")
            yield f"{phrase}, {request.name}!"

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
