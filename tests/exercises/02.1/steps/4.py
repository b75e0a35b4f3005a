import grpc
import greeter_pb2_grpc
from greeter_pb2 import HelloResponse

class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        """Yield one string per language. All four methods can use this generator."""
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "name must not be empty")
        for language in request.languages:
            # Stage 5: A canceled call causes no further lookup.
            try:
                word = self.phrase(language)
            except KeyError:
                context.abort(grpc.StatusCode.NOT_FOUND, f"unknown language: {language!r}")
            yield f"{word}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, request_iterator, context):
        all_greetings = []
        for request in request_iterator:
            all_greetings.extend(self.greetings(request, context))
        return HelloResponse(message=" ".join(all_greetings))

    def Chat(self, request_iterator, context):
        for request in request_iterator:
            yield self.SayHello(request, context)
