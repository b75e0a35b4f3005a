"""Each call gets an object of its own, with an event that context.add_callback sets when the call is over."""

import threading

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Visit:
    def __init__(self, phrase, context):
        self.phrase, self.context, self.over = phrase, context, threading.Event()
        if not context.add_callback(self.over.set):
            self.over.set()

    def one(self, name, language):
        if self.over.is_set():
            self.context.abort(grpc.StatusCode.CANCELLED, "the call is over")
        try:
            return "%s, %s!" % (self.phrase(language), name)
        except KeyError:
            self.context.abort(grpc.StatusCode.NOT_FOUND, language)

    def each(self, request):
        if len(request.name) == 0:
            self.context.abort(grpc.StatusCode.INVALID_ARGUMENT, "name is empty")
        return (self.one(request.name, language) for language in request.languages)

    def reply(self, requests):
        return HelloResponse(message=" ".join(text for request in requests for text in self.each(request)))


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def SayHello(self, request, context):
        return Visit(self.phrase, context).reply([request])

    def SayHelloInEach(self, request, context):
        for text in Visit(self.phrase, context).each(request):
            yield HelloResponse(message=text)

    def SayHelloToAll(self, requests, context):
        return Visit(self.phrase, context).reply(requests)

    def Chat(self, requests, context):
        visit = Visit(self.phrase, context)
        for request in requests:
            yield visit.reply([request])
