"""Two versions of a definition meet: what the one's server reads of the other's orders, and what comes back."""

from __future__ import annotations

import pathlib
from types import ModuleType
from typing import Any

from labsupport.checks.stage import PATIENCE_S
from labsupport.errors import LearnerError
from labsupport.lessons.l03_thrift.thrift_calls import ThriftServer, client_of, definition
from labsupport.services.thrift import load

TTYPES = {2: "bool", 3: "byte", 4: "double", 6: "i16", 8: "i32", 10: "i64", 11: "text", 12: "struct", 15: "list"}


def meet(given: Any, tell: Any, text: str, orders: list[tuple[str, str, dict[str, Any]]]) -> dict[str, Any]:
    """In a child without the learner's code: what the definition has, and what becomes of each of these orders.

    Args:
        orders: who sends it ("old" or "new"), who serves, and its fields.
    """
    path = pathlib.Path("orders_2.thrift")  # a child works in a directory of its own
    path.write_text(text)
    try:
        versions = {"old": definition("orders"), "new": load(path)}
    except LearnerError as error:
        return {"refused": error.cause}
    if missing := [name for name in ("Order", "Orders") if not hasattr(versions["new"], name)]:
        return {"refused": f"there is no {missing[0]} in it"}
    if vars(versions["new"].Order()) and not versions["new"].Order.thrift_spec:  # its compiler only warns
        return {"refused": "there is no number before one of the fields of Order"}
    fields = {spec[2]: (spec[0], TTYPES.get(spec[1], "")) for spec in versions["new"].Order.thrift_spec if spec}
    met = [place(versions[client], versions[server], order) for client, server, order in orders]
    return {"fields": fields, "met": met}


def place(client: ModuleType, server: ModuleType, fields: dict[str, Any]) -> dict[str, Any]:
    """Place an order over a connection: what the server reads and the client gets back, or what they meet instead."""
    seen: dict[str, Any] = {"sent": fields, "read": {}, "back": {}, "error": "", "refused": ""}

    class OrdersHandler:
        def place(self, order: Any) -> Any:
            seen["read"] = dict(getattr(order, "__dict__", {}))  # none may have come
            try:
                order.validate()  # servers in Java and C++ do that as they read; Python leaves it to the program
            except Exception as error:
                seen["refused"] = str(getattr(error, "message", error))
            return order

    known = {spec[2] for spec in client.Order.thrift_spec if spec}
    order = client.Order(**{name: value for name, value in fields.items() if name in known})
    processor = server.Orders.Processor(OrdersHandler())
    with ThriftServer(processor) as there, client_of(client.Orders, there.port, PATIENCE_S) as orders:
        try:
            seen["back"] = getattr(orders.place(order), "__dict__", {})
        except Exception as error:
            seen["error"] = str(error)
    return seen
