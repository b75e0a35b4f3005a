"""Closes the gap by moving customer from 4 to 3. Breaks 'the number customer stays' and the understanding with old
programs."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon
  3: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
