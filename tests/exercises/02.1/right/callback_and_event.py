"""Learns from context.add_callback that the caller has gone."""

import threading

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Visit:
    """One call: whether its caller is still there, and what to say."""

    def __init__(self, phrase, context):
        self.phrase, self.context, self.gone = phrase, context, threading.Event()
        if not context.add_callback(self.gone.set):
            self.gone.set()

    def check(self, request):
        if len(request.name) == 0:
            self.context.abort(grpc.StatusCode.INVALID_ARGUMENT, "name must not be empty")

    def say(self, language, name):
        if self.gone.is_set():
            raise RuntimeError("the caller has gone")
        try:
            return f"{self.phrase(language)}, {name}!"
        except KeyError:
            self.context.abort(grpc.StatusCode.NOT_FOUND, "unknown language " + language)

    def all(self, request):
        self.check(request)
        return [self.say(language, request.name) for language in request.languages]


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(Visit(self.phrase, context).all(request)))

    def SayHelloInEach(self, request, context):
        visit = Visit(self.phrase, context)
        visit.check(request)
        for language in request.languages:
            yield HelloResponse(message=visit.say(language, request.name))

    def SayHelloToAll(self, requests, context):
        visit, said = Visit(self.phrase, context), []
        for request in requests:
            said.extend(visit.all(request))
        return HelloResponse(message=" ".join(said))

    def Chat(self, requests, context):
        visit = Visit(self.phrase, context)
        for request in requests:
            yield HelloResponse(message=" ".join(visit.all(request)))
