"""A context manager refuses, watches and reports; a plain wrapper and a generator wrapper both use it."""

import contextlib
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

    @contextlib.contextmanager
    def watched(self, call, context):
        code = grpc.StatusCode.OK
        try:
            shown = dict(call.invocation_metadata).get("authorization", "")
            if not hmac.compare_digest(shown.encode(), f"Bearer {self.token}".encode()):
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "a valid token is needed")
            yield
        except GeneratorExit:
            code = grpc.StatusCode.CANCELLED
            raise
        except Exception:
            code = grpc.StatusCode.UNKNOWN
            raise
        finally:
            code = context.code() or code
            if not context.is_active():
                code = why_gone(context)
            self.record(call.method, code)
            self.log(f"{call.method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        kind = KINDS[handler.request_streaming, handler.response_streaming]
        method = getattr(handler, kind)

        def single(request, context):
            with self.watched(call, context):
                return method(request, context)

        def stream(request, context):
            with self.watched(call, context):
                yield from method(request, context)

        make = getattr(grpc, f"{kind}_rpc_method_handler")
        return make(
            stream if handler.response_streaming else single, handler.request_deserializer, handler.response_serializer
        )
