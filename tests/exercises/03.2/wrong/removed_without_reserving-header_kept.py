"""Keeps the first line of version 1, in which a 3 stands by chance."""


def new_version():
    return """// Orders, version 1: exercise 03.2 makes version 2 of it.

struct Order {
  1: string item,
  2: i32 pieces,
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
