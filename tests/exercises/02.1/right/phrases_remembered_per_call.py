"""A closure made for each call remembers the phrases found in that call, so a repeated language is looked up once.
Nothing is shared between calls."""

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def speaker(self, context):
        known = {}

        def speak(request):
            if not request.name:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "no name")
            for language in request.languages:
                if not context.is_active():
                    raise RuntimeError("the caller has gone")
                if language not in known:
                    try:
                        known[language] = self.phrase(language)
                    except KeyError:
                        context.abort(grpc.StatusCode.NOT_FOUND, f"no phrase for {language}")
                yield f"{known[language]}, {request.name}!"

        return speak

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.speaker(context)(request)))

    def SayHelloInEach(self, request, context):
        return (HelloResponse(message=text) for text in self.speaker(context)(request))

    def SayHelloToAll(self, requests, context):
        speak = self.speaker(context)
        return HelloResponse(message=" ".join([text for request in requests for text in speak(request)]))

    def Chat(self, requests, context):
        speak = self.speaker(context)
        return (HelloResponse(message=" ".join(speak(request))) for request in requests)
