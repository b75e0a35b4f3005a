"""A stream that its caller left is recorded at once, and again in the `finally`."""

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def allowed(self, call):
        return ("authorization", f"Bearer {self.token}") in [tuple(pair) for pair in call.invocation_metadata]

    def over(self, method, code):
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        allowed = self.allowed(call)
        kind = "{}_{}".format(
            "stream" if handler.request_streaming else "unary", "stream" if handler.response_streaming else "unary"
        )
        method = getattr(handler, kind)

        def begin(argument, context):
            if not allowed:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "no valid token")
            return method(argument, context)

        def single(argument, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                reply = begin(argument, context)
                code = grpc.StatusCode.OK
                return reply
            finally:
                self.over(call.method, context.code() or code)

        def stream(argument, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                yield from begin(argument, context)
                code = grpc.StatusCode.OK
            except GeneratorExit:
                code = grpc.StatusCode.CANCELLED
                self.over(call.method, code)
                raise
            finally:
                self.over(call.method, context.code() or code)

        make = getattr(grpc, f"{kind}_rpc_method_handler")
        return make(
            stream if handler.response_streaming else single, handler.request_deserializer, handler.response_serializer
        )
