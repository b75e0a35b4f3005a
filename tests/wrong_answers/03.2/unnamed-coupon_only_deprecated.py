"""Leaves coupon in as a field with a comment. Breaks 'coupon is gone for good: nobody reads it'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  3: optional string coupon,  // 3 is deprecated: never use this number again
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
