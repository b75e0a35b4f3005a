"""One generator guards and watches every kind of call; a method with a single reply is treated as a stream of one,
which is unpacked again."""

import functools
import secrets

import grpc
from grpc import StatusCode


def why_gone(context):
    """The caller's clock runs out a moment before ours."""
    left = context.time_remaining()
    return grpc.StatusCode.DEADLINE_EXCEEDED if left is not None and left < 0.05 else grpc.StatusCode.CANCELLED


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def replies(self, call, function, streams, request, context):
        fallback = StatusCode.CANCELLED  # stays so if this generator is closed half way
        try:
            scheme, _, token = dict(call.invocation_metadata).get("authorization", "").partition(" ")
            if scheme != "Bearer" or not secrets.compare_digest(token.encode(), self.token.encode()):
                context.abort(StatusCode.UNAUTHENTICATED, "access denied")
            result = function(request, context)
            yield from result if streams else [result]
            fallback = StatusCode.OK
        except Exception:
            fallback = StatusCode.UNKNOWN
            raise
        finally:
            code = (context.code() or fallback) if context.is_active() else why_gone(context)
            self.log("%s %s" % (call.method, code))
            self.record(call.method, code)

    def intercept_service(self, continuation, call):
        if (handler := continuation(call)) is None:
            return None
        kind = "_".join(
            "stream" if side else "unary" for side in (handler.request_streaming, handler.response_streaming)
        )
        run = functools.partial(self.replies, call, getattr(handler, kind), handler.response_streaming)

        def behaviour(request, context):
            replies = run(request, context)
            return replies if handler.response_streaming else list(replies)[0]

        make = getattr(grpc, f"{kind}_rpc_method_handler")
        return make(behaviour, handler.request_deserializer, handler.response_serializer)
