"""One 'except Exception' around everything also catches the abort for an empty name and makes it NOT_FOUND. Breaks
'An empty name ends a call with INVALID_ARGUMENT'."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        try:
            if not request.name:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
            for language in request.languages:
                if not context.is_active():
                    return
                yield f"{self.phrase(language)}, {request.name}!"
        except Exception:
            context.abort(grpc.StatusCode.NOT_FOUND, "unknown language")

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for text in self.greetings(request, context):
            yield HelloResponse(message=text)

    def SayHelloToAll(self, requests, context):
        texts = []
        for request in requests:
            texts.extend(self.greetings(request, context))
        return HelloResponse(message=" ".join(texts))

    def Chat(self, requests, context):
        for request in requests:
            yield self.SayHello(request, context)
