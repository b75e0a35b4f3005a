"""Raises Python's own exceptions and expects the caller to see them."""

import greeter_pb2
import greeter_pb2_grpc


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def lines(self, request, context):
        if not request.name:
            raise ValueError("a name is needed")
        for language in request.languages:
            if not context.is_active():
                return
            yield f"{self.phrase(language)}, {request.name}!"

    def SayHello(self, request, context):
        return greeter_pb2.HelloResponse(message=" ".join(self.lines(request, context)))

    def SayHelloInEach(self, request, context):
        for line in self.lines(request, context):
            yield greeter_pb2.HelloResponse(message=line)

    def SayHelloToAll(self, requests, context):
        lines = [line for request in requests for line in self.lines(request, context)]
        return greeter_pb2.HelloResponse(message=" ".join(lines))

    def Chat(self, requests, context):
        for request in requests:
            yield self.SayHello(request, context)
