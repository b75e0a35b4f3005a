"""Reads version 1 where the task says that it is, and changes it."""

import pathlib


def new_version():
    old = pathlib.Path("idl/orders.thrift").read_text()
    new = old.replace("version 1: exercise 03.2 makes version 2 of it", "version 2")
    new = new.replace("quantity", "pieces")
    new = new.replace("3: optional string coupon,", "// number 3 was the coupon and stays taken")
    return new.replace("  4: i32 customer,", '  4: i32 customer,\n  5: string note = "",\n  6: string customer_name,')
