"""The wrappers only note how the method ended; context.add_callback reports when gRPC says that the call is over. A
call without a noted end has lost its caller."""

import hmac

import grpc

KINDS = {
    (False, False): "unary_unary",
    (False, True): "unary_stream",
    (True, False): "stream_unary",
    (True, True): "stream_stream",
}


def why_gone(context):
    """The caller's clock runs out a moment before ours."""
    left = context.time_remaining()
    return grpc.StatusCode.DEADLINE_EXCEEDED if left is not None and left < 0.05 else grpc.StatusCode.CANCELLED


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return handler
        kind = KINDS[handler.request_streaming, handler.response_streaming]
        inner, noted = getattr(handler, kind), []

        def begin(context):
            def report():
                code = noted[0] if noted else why_gone(context)
                self.record(call.method, code)
                self.log(f"method={call.method} status={code.name}")

            if not context.add_callback(report):
                report()
            given = dict(call.invocation_metadata).get("authorization", "")
            if not hmac.compare_digest(given.encode(), ("Bearer " + self.token).encode()):
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "not authenticated")

        def note(context, default):
            if context.is_active():
                noted.append(context.code() or default)

        def returning(request, context):
            try:
                begin(context)
                reply = inner(request, context)
            except Exception:
                note(context, grpc.StatusCode.UNKNOWN)
                raise
            note(context, grpc.StatusCode.OK)
            return reply

        def yielding(request, context):
            try:
                begin(context)
                yield from inner(request, context)
            except Exception:
                note(context, grpc.StatusCode.UNKNOWN)
                raise
            note(context, grpc.StatusCode.OK)

        return getattr(grpc, kind + "_rpc_method_handler")(
            yielding if handler.response_streaming else returning,
            request_deserializer=handler.request_deserializer,
            response_serializer=handler.response_serializer,
        )
