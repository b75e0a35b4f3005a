"""Writes down the struct that changes, and leaves out the service."""


def new_version():
    return """\
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon, never use it again
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}
"""
