"""Fields in a table, with higher numbers for the new ones, from which the text is made."""

import textwrap

FIELDS = [
    (1, "string item", "what is ordered"),
    (2, "i32 pieces", "was called quantity in version 1"),
    (4, "i32 customer", "for programs of version 1"),
    (10, "optional string customer_name", "since version 2"),
    (11, 'optional string note = ""', "since version 2; empty where nobody wrote one"),
]
RETIRED = {3: "coupon"}


def new_version():
    lines = [f"{number}: {field};  // {why}" for number, field, why in FIELDS]
    lines += [
        f"// RESERVED: number {number} was {name}; it must never be used again." for number, name in RETIRED.items()
    ]
    return "\n".join(
        [
            "struct Order {",
            textwrap.indent("\n".join(lines), "  "),
            "}",
            "",
            "service Orders {",
            "  Order place(1: Order order);",
            "}",
            "",
        ]
    )
