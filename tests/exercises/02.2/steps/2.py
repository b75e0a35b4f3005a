import hmac

import grpc

class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token = token
        self.log = log
        self.record = record

    def authenticate(self, details, context):
        presented = dict(details.invocation_metadata).get("authorization", "")
        expected = f"Bearer {self.token}"
        if not hmac.compare_digest(presented.encode(), expected.encode()):
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "missing or invalid token")

    def report(self, details, context, code):
        # Stage 3: The recorded code is the one that the client receives.
        # Stage 5: The client may have canceled the call.
        self.record(details.method, code)
        self.log(f"{details.method} {code.name}")

    def intercept_service(self, continuation, handler_call_details):
        """Return a handler that authenticates the call and reports how it ends."""
        handler = continuation(handler_call_details)
        # Stage 5: The handler is None if the server has no such method.

        if handler.request_streaming and handler.response_streaming:
            method = handler.stream_stream
            make_handler = grpc.stream_stream_rpc_method_handler
        elif handler.request_streaming:
            method = handler.stream_unary
            make_handler = grpc.stream_unary_rpc_method_handler
        elif handler.response_streaming:
            method = handler.unary_stream
            make_handler = grpc.unary_stream_rpc_method_handler
        else:
            method = handler.unary_unary
            make_handler = grpc.unary_unary_rpc_method_handler

        # If the client streams its requests, `request` is an iterator.
        def return_response(request, context):
            # Stage 3: A rejected or failed call is reported too.
            self.authenticate(handler_call_details, context)
            response = method(request, context)
            self.report(handler_call_details, context, grpc.StatusCode.OK)
            return response

        def stream_responses(request, context):
            raise NotImplementedError("Stage 4: Guard a method that yields its responses.")

        return make_handler(
            stream_responses if handler.response_streaming else return_response,
            request_deserializer=handler.request_deserializer,
            response_serializer=handler.response_serializer,
        )
