"""Turns field 4 into the name. Breaks 'the number customer stays'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon: never use this number again
  4: string customer_name,
  5: string note = "",
}

service Orders {
  Order place(1: Order order),
}
"""
