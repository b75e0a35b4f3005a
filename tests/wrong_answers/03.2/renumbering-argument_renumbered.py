"""Gives the method's argument the number 2 for version 2, so the other version's order does not arrive. Breaks
'understand each other in all four pairings'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon: never use this number again
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(2: Order order),
}
"""
