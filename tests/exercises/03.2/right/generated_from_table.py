"""Builds the text from a table of fields, with new numbers from 10 and a comment that begins with a hash sign."""

FIELDS = {1: "string item", 2: "i32 pieces", 4: "i32 customer", 10: "string note = ''", 11: "string customer_name"}
RETIRED = {3: "coupon"}


def new_version():
    lines = ["struct Order {"]
    lines += [f"  {number}: {field}" for number, field in FIELDS.items()]
    lines += [f"  # reserved {number} (was {name})" for number, name in RETIRED.items()]
    lines += ["}", "service Orders {", "  Order place(1: Order order)", "}", ""]
    return "\n".join(lines)
