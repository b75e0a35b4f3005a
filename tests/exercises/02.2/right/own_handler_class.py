"""A handler class of its own in place of grpc's makers."""

import hmac
import time

import grpc


class Watched(grpc.RpcMethodHandler):
    """The same kind of handler as the inner one; every call passes through `guard`."""

    def __init__(self, guard, method, allowed, inner):
        self.guard, self.method, self.allowed, self.inner = guard, method, allowed, inner
        self.request_streaming, self.response_streaming = inner.request_streaming, inner.response_streaming
        self.request_deserializer, self.response_serializer = inner.request_deserializer, inner.response_serializer
        self.unary_unary = self.unary_stream = self.stream_unary = self.stream_stream = None
        for kind in ("unary_unary", "stream_unary"):
            if getattr(inner, kind) is not None:
                setattr(self, kind, self.one)
                self.function = getattr(inner, kind)
        for kind in ("unary_stream", "stream_stream"):
            if getattr(inner, kind) is not None:
                setattr(self, kind, self.many)
                self.function = getattr(inner, kind)

    def pause(self):
        """Requests that were cut off can look finished: give gRPC a moment to find out."""
        if self.request_streaming:
            time.sleep(0.02)
        return True

    def begin(self, context):
        if not self.allowed:
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "no entry")

    def one(self, argument, context):
        went_well = False
        try:
            self.begin(context)
            result = self.function(argument, context)
            went_well = self.pause()
        finally:
            self.guard.ended(self.method, context, went_well)
        return result

    def many(self, argument, context):
        went_well = False
        try:
            self.begin(context)
            yield from self.function(argument, context)
            went_well = self.pause()
        finally:
            self.guard.ended(self.method, context, went_well)


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def ended(self, method, context, went_well):
        if not context.is_active():
            code = grpc.StatusCode.CANCELLED
        else:
            code = context.code() or (grpc.StatusCode.OK if went_well else grpc.StatusCode.UNKNOWN)
        self.log(f"{method}: {code.name}")
        self.record(method, code)

    def intercept_service(self, continuation, call):
        inner = continuation(call)
        if inner is None:
            return inner
        said = [value.encode("utf-8") for key, value in call.invocation_metadata if key == "authorization"]
        allowed = any([hmac.compare_digest(value, ("Bearer " + self.token).encode("utf-8")) for value in said])
        return Watched(self, call.method, allowed, inner)
