"""the body is text: decode for handle, encode again"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/2.py",
    (
        'channel.basic_publish("", target, body, properties, mandatory=True)',
        'channel.basic_publish("", target, body.decode(errors="replace").encode(), properties, mandatory=True)',
    ),
)
