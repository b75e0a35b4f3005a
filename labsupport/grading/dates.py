"""Parse the dates and durations that instructors and learning management systems write, and refuse ambiguous ones.

General-purpose parsers guess the order of day and month, and fill in missing parts. A deadline must not be guessed.
"""

from __future__ import annotations

import datetime
import re
import zoneinfo

EXAMPLE = "2027-03-14 23:59"
MONTHS = (
    "january januar janvier enero",
    "february februar février febrero",
    "march märz mars marzo",
    "april avril abril",
    "may mai mayo",
    "june juni juin junio",
    "july juli juillet julio",
    "august août agosto",
    "september septembre septiembre",
    "october oktober octobre octubre",
    "november novembre noviembre",
    "december dezember décembre diciembre",
)
WEEKDAYS = (
    "monday montag lundi lunes",
    "tuesday dienstag mardi martes",
    "wednesday mittwoch mercredi miércoles",
    "thursday donnerstag jeudi jueves",
    "friday freitag vendredi viernes",
    "saturday samstag samedi sábado",
    "sunday sonntag dimanche domingo",
)
FILLERS = {"at", "of", "on", "t", "st", "nd", "rd", "th", "de", "um", "uhr"}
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


def moment(text: str, default_zone: datetime.tzinfo | None) -> datetime.datetime:
    """Return the instant that `text` names. A date without a time means the end of that day.

    Raises:
        ValueError: The text names no instant, or more than one. The message completes a sentence about the text.
    """
    if "midnight" in text.lower():
        raise ValueError("is ambiguous, because midnight can be the start or the end of the day")
    text = re.sub(r"(?i)\b(?:12 )?noon\b", "12:00", text)
    clock = CLOCK.search(text)
    day = _day(CLOCK.sub(" ", text, count=1))
    time = _time(clock) if clock else datetime.timedelta(days=1, seconds=-1)
    local_zone = zone(clock["zone"]) if clock and clock["zone"] else default_zone
    if local_zone is None:
        raise ValueError('has no time zone, and term.toml sets none, such as time_zone = "Europe/Berlin"')
    found = (day + time).replace(tzinfo=local_zone)
    if found.utcoffset() != found.replace(fold=1).utcoffset():
        raise ValueError(f"is skipped or repeated when the clocks change in {local_zone}, so it needs a UTC offset")
    return found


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


def _day(text: str) -> datetime.datetime:
    months = []
    weekday = None
    for word in re.findall(r"[^\W\d_]+", text):
        if month := _position(word, MONTHS):
            months.append(month)
        elif position := _position(word, WEEKDAYS):
            weekday = position
        elif word.isupper() and word.endswith("T") and len(word) > 1:
            raise ValueError(f"has the time zone {word}, but abbreviations are ambiguous, so use time_zone instead")
        elif word.lower() not in FILLERS:
            raise ValueError(f"has the unknown word {word!r}")
    numbers = [int(number) for number in re.findall(r"\d{1,9}", text)]
    years = [number for number in numbers if 1970 <= number < 3000]
    others = [number for number in numbers if number not in years]
    if len(years) != 1 or len(months) > 1 or len(months + others) != 2:
        raise ValueError("needs a day, a month and a year with four digits")
    month, day = months + others
    if not months and numbers[0] != years[0]:
        if re.search(r"\d\. ?\d", text) or month > 12:  # With periods, the day comes first.
            month, day = day, month
        elif day <= 12 and day != month:
            raise ValueError(f"is ambiguous, because the month can be {month} or {day}")
    try:
        found = datetime.datetime(years[0], month, day)
    except ValueError:
        raise ValueError("is a date that does not exist") from None
    if weekday not in (None, found.isoweekday()):
        raise ValueError(f"has the wrong weekday, because that date is a {found:%A}")
    return found


def _position(word: str, names: tuple[str, ...]) -> int | None:
    """Return the number of the month or weekday that `word` names or abbreviates, counting from 1."""
    fitting = [number for number, spellings in enumerate(names, 1) if f" {word.lower()}" in f" {spellings}"]
    return fitting[0] if len(word) >= 3 and len(fitting) == 1 else None
