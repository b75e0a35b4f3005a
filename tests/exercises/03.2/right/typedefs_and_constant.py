"""Names the types with typedefs and the empty note with a constant; the wire stays the same."""

import textwrap


def new_version():
    return textwrap.dedent("""
        typedef i32 Count
        typedef i32 CustomerNumber

        const string NO_NOTE = ""

        struct Order {
          1: string item,
          2: Count pieces,
          /* Number 3 belonged to the coupon. Nobody may take it. */
          4: CustomerNumber customer,
          5: string note = NO_NOTE,
          6: optional string customer_name,
        }

        service Orders {
          Order place(1: Order order),
        }
    """)
