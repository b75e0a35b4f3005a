"""Makes version 2 from the text of version 1 by replacements; the old field stays as a comment."""

VERSION_1 = """
struct Order {
  1: string item,
  2: i32 quantity,
  3: optional string coupon,
  4: i32 customer,
}

service Orders {
  Order place(1: Order order),
}
"""


def new_version():
    added = '  5: optional string note = "",\n  6: optional string customer_name,\n'
    text = VERSION_1.replace("quantity", "pieces")
    text = text.replace("3: optional string coupon,", "// 3: optional string coupon,  (gone; do not reuse)")
    return text.replace("  4: i32 customer,\n", "  4: i32 customer,\n" + added)
