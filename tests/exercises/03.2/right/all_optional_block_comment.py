"""Every field is optional, and the retired number is in a block comment above the struct."""

DEFINITION = """
/*
 * Retired field numbers, not to be used again: 3 (coupon).
 */
struct Order {
  1: optional string item;
  2: optional i32 pieces;
  4: optional i32 customer;
  5: optional string customer_name;
  6: optional string note = "";
}

service Orders {
  Order place(1: Order order);
}
"""


def new_version():
    return DEFINITION
