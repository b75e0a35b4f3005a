"""Looks all languages up side by side."""

from concurrent.futures import ThreadPoolExecutor

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

        self.pool = ThreadPoolExecutor(8)

    def check(self, request, context):
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "no name")

    def look_up(self, language, context):
        return self.phrase(language) if context.is_active() else None

    def texts(self, request, context):
        self.check(request, context)
        futures = [self.pool.submit(self.look_up, language, context) for language in request.languages]
        for language, future in zip(request.languages, futures, strict=False):
            try:
                yield f"{future.result()}, {request.name}!"
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, f"unknown: {language}")

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.texts(request, context)))

    def SayHelloInEach(self, request, context):
        for text in self.texts(request, context):
            yield HelloResponse(message=text)

    def SayHelloToAll(self, requests, context):
        return HelloResponse(message=" ".join(text for request in requests for text in self.texts(request, context)))

    def Chat(self, requests, context):
        for request in requests:
            yield HelloResponse(message=" ".join(self.texts(request, context)))
