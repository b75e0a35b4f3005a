"""Records its own refusals well, and UNKNOWN for every exception of the method."""

import hmac
import time

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def allowed(self, call):
        wanted = f"Bearer {self.token}".encode()
        return any(
            key == "authorization" and hmac.compare_digest(str(value).encode(), wanted)
            for key, value in call.invocation_metadata
        )

    def over(self, method, code):
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        allowed = self.allowed(call)

        def code_of(context, default):
            return default if context.is_active() else grpc.StatusCode.CANCELLED

        def came_to_its_end():
            if handler.request_streaming:
                time.sleep(0.02)  # requests that were cut off may look finished for a moment
            return grpc.StatusCode.OK

        def one_reply(request, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                if not allowed:
                    code = grpc.StatusCode.UNAUTHENTICATED
                    context.abort(grpc.StatusCode.UNAUTHENTICATED, "who are you?")
                reply = (handler.unary_unary or handler.stream_unary)(request, context)
                code = came_to_its_end()
                return reply
            finally:
                self.over(call.method, code_of(context, code))

        def many_replies(request, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                if not allowed:
                    code = grpc.StatusCode.UNAUTHENTICATED
                    context.abort(grpc.StatusCode.UNAUTHENTICATED, "who are you?")
                yield from (handler.unary_stream or handler.stream_stream)(request, context)
                code = came_to_its_end()
            finally:
                self.over(call.method, code_of(context, code))

        makers = {
            (False, False): grpc.unary_unary_rpc_method_handler,
            (False, True): grpc.unary_stream_rpc_method_handler,
            (True, False): grpc.stream_unary_rpc_method_handler,
            (True, True): grpc.stream_stream_rpc_method_handler,
        }
        make = makers[handler.request_streaming, handler.response_streaming]
        return make(
            many_replies if handler.response_streaming else one_reply,
            handler.request_deserializer,
            handler.response_serializer,
        )
