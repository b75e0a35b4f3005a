"""Groups the fields by subject instead of by number, and gives both new texts an empty default."""


def new_version():
    struct = (
        "struct Order {\n"
        "  4: i32 customer,\n"
        '  7: optional string customer_name = "",\n'
        "  1: string item,\n"
        "  2: i32 pieces,\n"
        '  20: optional string note = "",\n'
        "}  // field #3 is taken for good\n"
    )
    return struct + "service Orders { Order place(1: Order order) }\n"
