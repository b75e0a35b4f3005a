"""Parse the dates and durations that instructors and learning management systems write, and refuse ambiguous ones.

General-purpose parsers guess the order of day and month, and fill in missing parts. A deadline must not be guessed.
"""

from __future__ import annotations

import datetime
import functools
import re
import zoneinfo

from labsupport.instructor.grading.calendars import LANGUAGES, Reading, calendars

EXAMPLE = "2027-03-14 23:59"
ORDERS = ("month-day", "day-month")
SET_ORDER = 'unless term.toml sets date_order = "month-day" or "day-month"'
SHORT_YEAR = re.compile(r"^\s*(\d\d?[/.]\d\d?[/.])(\d\d)\b")
CLOCK = re.compile(
    r"(?<![\d:])(?P<hour>\d\d?)(?::(?P<minute>\d\d)(?::(?P<second>\d\d)(?:\.\d+)?)?|(?=\s*[ap]\.?m\b))"
    r"\s*(?:(?P<half>[ap])\.?m\b\.?)?"
    r"\s*(?P<zone>(?:UTC|GMT)?[+-]\d\d?(?::?\d\d)?|[a-z]+/[\w/+-]+|(?:UTC|GMT|Z|AoE)\b)?",
    re.IGNORECASE,
)
OFFSET = re.compile(r"(?:UTC|GMT)?(?P<sign>[+-])(?P<hours>[01]?\d)(?::?(?P<minutes>[0-5]\d))?", re.IGNORECASE)
NAMED_OFFSETS = {"utc": "+0", "gmt": "+0", "z": "+0", "aoe": "-12"}
AMOUNT = re.compile(r"(\d{1,4}(?:\.\d+)?)\s*(weeks?|w|days?|d|hours?|hrs?|h|minutes?|mins?|m|seconds?|secs?|s)\s*")
UNIT_S = {"w": 604_800, "d": 86_400, "h": 3_600, "m": 60, "s": 1}


def moment(
    text: str, default_zone: datetime.tzinfo | None, order: str = "", earliest: bool = False
) -> datetime.datetime:
    """Return the instant that `text` names. A date without a time means the end of that day.

    Args:
        order: One of `ORDERS`, for dates such as 11/2/26.
        earliest: Whether a time in the hour that is repeated in autumn means its first occurrence.

    Raises:
        ValueError: The text names no instant, or more than one. The message completes a sentence about the text.
    """
    if "midnight" in text.lower():
        raise ValueError("is ambiguous, because midnight can be the start or the end of the day")
    text = re.sub(r"(?i)\b(?:12 )?noon\b", "12:00", text)
    clock = CLOCK.search(text)
    day = _day(CLOCK.sub(" ", text, count=1), order)
    time = _time(clock) if clock else datetime.timedelta(days=1, seconds=-1)
    local_zone = zone(clock["zone"]) if clock and clock["zone"] else default_zone
    if local_zone is None:
        raise ValueError('has no time zone, and term.toml sets none, such as time_zone = "Europe/Berlin"')
    found = (day + time).replace(tzinfo=local_zone)
    if found.utcoffset() != found.replace(fold=1).utcoffset() and not earliest:
        raise ValueError(f"is skipped or repeated when the clocks change in {local_zone}, so it needs a UTC offset")
    return found


def has_time(text: str) -> bool:
    """Return whether a text that `moment` has accepted states a time of day."""
    return bool(CLOCK.search(text)) or "noon" in text.lower()


def zone(text: str) -> datetime.tzinfo:
    """Return the time zone with an IANA name such as "Europe/Berlin", or with an offset such as "+01:00"."""
    if offset := OFFSET.fullmatch(NAMED_OFFSETS.get(text.lower(), text)):
        size = datetime.timedelta(hours=int(offset["hours"]), minutes=int(offset["minutes"] or 0))
        return datetime.timezone(-size if offset["sign"] == "-" else size)
    if "/" not in text:
        raise ValueError("is not a region such as America/New_York, and abbreviations of time zones are ambiguous")
    try:
        return zoneinfo.ZoneInfo(text)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise ValueError("names no known time zone") from None


def duration(text: str) -> datetime.timedelta | None:
    """Return a duration such as "15 minutes" or "+1d 12h", or None if `text` is not one."""
    text = text.lower().strip("'+ ")
    if text != "0" and (not text or AMOUNT.sub("", text)):
        return None
    return datetime.timedelta(seconds=sum(float(size) * UNIT_S[unit[0]] for size, unit in AMOUNT.findall(text)))


def _time(clock: re.Match[str]) -> datetime.timedelta:
    hour, minute, second = (int(clock[part] or 0) for part in ("hour", "minute", "second"))
    if max(minute, second) > 59 or (hour, minute, second) > (24, 0, 0) or (clock["half"] and not 1 <= hour <= 12):
        raise ValueError("has a time of day that does not exist")
    if clock["half"]:
        hour = hour % 12 + (12 if clock["half"].lower() == "p" else 0)
    return datetime.timedelta(hours=hour, minutes=minute, seconds=second)


@functools.lru_cache(maxsize=1024)  # A class submits on few different days.
def _day(text: str, order: str) -> datetime.datetime:
    """Return the day that `text` names. All languages that can read the text must agree."""
    if SHORT_YEAR.match(text) and not order:
        raise ValueError(f"needs a year with four digits, {SET_ORDER}")
    text = SHORT_YEAR.sub(r"\g<1>20\2", text)
    readings: list[Reading] = []
    errors = []
    for languages in LANGUAGES:
        readings += [calendar.read(text) for calendar in calendars(languages)]
        days = set()
        for reading in (one for one in readings if not one.unknown):
            try:
                days.add(_day_of(reading, order))
            except ValueError as error:
                errors.append(error)
        if len(days) > 1:
            raise ValueError("is ambiguous, because the month's name has another meaning in another language")
        if days:
            return days.pop()
        if errors:
            raise errors[0]
    word = min((reading.unknown for reading in readings), key=len)[0]
    if word.upper() in text and word.endswith("t"):
        raise ValueError(f"has the time zone {word.upper()}, but abbreviations are ambiguous, so use time_zone instead")
    raise ValueError(f"has the unknown word {word!r}")


def _day_of(reading: Reading, order: str) -> datetime.datetime:
    months, weekdays, _, text = reading
    numbers = [int(number) for number in re.findall(r"\d{1,9}", text)]
    years = [number for number in numbers if 1970 <= number < 3000]
    others = [number for number in numbers if number not in years]
    if len(years) != 1 or len(months) > 1 or len(months + others) != 2:
        raise ValueError("needs a day, a month and a year with four digits")
    month, day = months + others
    if not months and numbers[0] != years[0]:
        has_periods = re.search(r"\d\. ?\d", text)  # With periods, the day comes first.
        if has_periods or month > 12 or (order == "day-month" and day <= 12):
            month, day = day, month
        elif day <= 12 and day != month and not order:
            raise ValueError(f"is ambiguous, because the month can be {month} or {day}, {SET_ORDER}")
    try:
        found = datetime.datetime(years[0], month, day)
    except ValueError:
        raise ValueError("is a date that does not exist") from None
    if set(weekdays) - {found.isoweekday()}:
        raise ValueError(f"has the wrong weekday, because that date is a {found:%A}")
    return found
