"""No makers: a subclass of grpc.RpcMethodHandler wraps the real handler, and a class with __enter__ and __exit__
reports."""

import hmac

import grpc


def why_gone(context):
    """The caller's clock runs out a moment before ours."""
    left = context.time_remaining()
    return grpc.StatusCode.DEADLINE_EXCEEDED if left is not None and left < 0.05 else grpc.StatusCode.CANCELLED


class Report:
    def __init__(self, guard, method, context):
        self.guard, self.method, self.context = guard, method, context

    def __enter__(self):
        return self

    def __exit__(self, kind, error, traceback):
        if kind is GeneratorExit or not self.context.is_active():
            code = why_gone(self.context)
        else:
            code = self.context.code() or (grpc.StatusCode.UNKNOWN if kind else grpc.StatusCode.OK)
        self.guard.record(self.method, code)
        self.guard.log(f"{code.name}: {self.method}")
        return False


class Guarded(grpc.RpcMethodHandler):
    def __init__(self, guard, call, real):
        self.guard, self.call = guard, call
        self.request_streaming, self.response_streaming = real.request_streaming, real.response_streaming
        self.request_deserializer, self.response_serializer = real.request_deserializer, real.response_serializer
        self.function = real.unary_unary or real.unary_stream or real.stream_unary or real.stream_stream
        self.unary_unary = self.answer if real.unary_unary else None
        self.stream_unary = self.answer if real.stream_unary else None
        self.unary_stream = self.answers if real.unary_stream else None
        self.stream_stream = self.answers if real.stream_stream else None

    def run(self, request, context):
        if not self.guard.knows(self.call):
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "missing or wrong credentials")
        return self.function(request, context)

    def answer(self, request, context):
        with Report(self.guard, self.call.method, context):
            return self.run(request, context)

    def answers(self, request, context):
        with Report(self.guard, self.call.method, context):
            yield from self.run(request, context)


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def knows(self, call):
        offered = dict(call.invocation_metadata).get("authorization")
        return offered is not None and hmac.compare_digest(offered.encode(), f"Bearer {self.token}".encode())

    def intercept_service(self, continuation, call):
        real = continuation(call)
        return None if real is None else Guarded(self, call, real)
