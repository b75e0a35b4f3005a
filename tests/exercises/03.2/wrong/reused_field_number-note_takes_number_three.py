"""Gives the coupon's number to the note, so an old coupon is read as a note. Breaks 'which nobody may use
again'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon
  4: i32 customer,
  3: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
