import grpc
import greeter_pb2_grpc
from greeter_pb2 import HelloResponse

class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def greetings(self, request, context):
        """Yield one string per language. All four methods can use this generator."""
        # Stage 4: Abort if the name is empty.
        for language in request.languages:
            # Stage 5: Return if the call is no longer active.
            word = self.phrase(language)  # Stage 4: Abort if this raises KeyError.
            yield f"{word}, {request.name}!"

    def SayHello(self, request, context):
        return HelloResponse(message=" ".join(self.greetings(request, context)))

    def SayHelloInEach(self, request, context):
        for greeting in self.greetings(request, context):
            yield HelloResponse(message=greeting)

    def SayHelloToAll(self, request_iterator, context):
        raise NotImplementedError("Stage 3: Return one response for all requests.")

    def Chat(self, request_iterator, context):
        raise NotImplementedError("Stage 3: Yield one response per request.")
