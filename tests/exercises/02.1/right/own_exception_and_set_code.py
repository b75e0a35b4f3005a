"""The work raises an exception of its own; a context manager turns it into set_code and set_details, and abort is
never used."""

import contextlib

import greeter_pb2_grpc
import grpc
from greeter_pb2 import HelloResponse


class Stop(Exception):
    """Carries a status code and its text."""


@contextlib.contextmanager
def statuses(context):
    try:
        yield
    except Stop as stop:
        code, text = stop.args
        context.set_code(code)
        context.set_details(text)


class Greeter(greeter_pb2_grpc.GreeterServicer):
    def __init__(self, phrase):
        self.phrase = phrase

    def _texts(self, requests, wanted):
        for request in requests:
            if not request.name:
                raise Stop(grpc.StatusCode.INVALID_ARGUMENT, "who is to be greeted?")
            for language in request.languages:
                if not wanted():
                    raise Stop(grpc.StatusCode.CANCELLED, "nobody waits")
                try:
                    word = self.phrase(language)
                except KeyError:
                    raise Stop(grpc.StatusCode.NOT_FOUND, f"I do not speak {language!r}") from None
                yield f"{word}, {request.name}!"

    def SayHello(self, request, context):
        return self.SayHelloToAll([request], context)

    def SayHelloInEach(self, request, context):
        with statuses(context):
            for text in self._texts([request], context.is_active):
                yield HelloResponse(message=text)

    def SayHelloToAll(self, requests, context):
        reply = HelloResponse()
        with statuses(context):
            reply.message = " ".join(self._texts(requests, context.is_active))
        return reply

    def Chat(self, requests, context):
        with statuses(context):
            for request in requests:
                yield HelloResponse(message=" ".join(self._texts([request], context.is_active)))
