"""Whether the schedules of a repository take backups as often as its limit of their age demands."""

import re
from calendar import monthrange
from collections.abc import Iterable, Sequence
from datetime import date, timedelta
from itertools import pairwise

from pgha.model.settings.repositories import MAIN, Repository

SHORTHANDS = {
    "minutely": "*:*",
    "hourly": "*:00",
    "daily": "00:00",
    "weekly": "Mon",
    "monthly": "*-01",
    "quarterly": "01/3-01",
    "semiannually": "01/6-01",
    "biannually": "01/6-01",
    "annually": "01-01",
    "yearly": "01-01",
}
WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
# Any years do, as long as one of them is a leap year.
DAYS = [date(2027, 1, 1) + timedelta(days=number) for number in range(4 * 365)]
MARGIN_HOURS = 6  # as in the defaults: one backup can take longer than the one before it


def warnings(repositories: Iterable[Repository], default_limit: int) -> list[str]:
    """Return a warning for each repository whose schedules would raise BackupTooOld."""
    lines = []
    for repository in repositories:
        limit = repository.max_backup_age_hours or default_limit
        gap = longest_gap(repository.schedules.values())
        if gap <= limit:
            continue
        schedules = ", ".join(f'"{each}"' for each in repository.schedules.values())
        is_main = repository.name == MAIN
        setting = "verify_max_backup_age_hours" if is_main else "its max_backup_age_hours"
        lines.append(
            f"repository {repository.name} gets no backup for up to {gap} hours ({schedules}), but"
            f" the alert BackupTooOld fires after {limit}. Set {setting} to {gap + MARGIN_HOURS},"
            " or take backups more often."
        )
    return lines


def longest_gap(schedules: Iterable[str]) -> int:
    """Return the most hours between two backups. It ignores minutes, years and time zones."""
    hours = sorted({hour for schedule in schedules for hour in _due_hours(schedule)})
    return max((later - earlier for earlier, later in pairwise(hours)), default=0)


def _due_hours(schedule: str) -> list[int]:
    """Return when a valid schedule is due, in hours since the first of DAYS."""
    if "@" in schedule:  # a single moment
        return []
    first, *others = schedule.lower().split()
    weekdays, day_of_year, time = "mon..sun", "*-*", "00:00"
    for word in (SHORTHANDS.get(first.replace("-", ""), first).lower(), *others):
        if word.startswith(WEEKDAYS):
            weekdays = word
        elif ":" in word:
            time = word
        elif not word[0].isalpha():
            day_of_year = word
    hours = _select(time.partition(":")[0], range(24))
    return [24 * day + hour for day in _due_days(weekdays, day_of_year) for hour in hours]


def _due_days(weekdays: str, day_of_year: str) -> list[int]:
    """Return the positions in DAYS that match, for example, "sat,sun" and "*-*-01..07"."""
    numbers = re.sub("[a-z]+", lambda name: str(WEEKDAYS.index(name[0][:3])), weekdays)
    due_weekdays = _select(numbers.replace("-", "..").rstrip(","), range(7))
    *_, months, days = re.split("[-~]", day_of_year)
    due_months = _select(months, range(1, 13))
    from_the_end = "~" in day_of_year  # ~1 is the last day of a month
    due_days = _select(days, range(31, 0, -1) if from_the_end else range(1, 32))
    positions = []
    for position, day in enumerate(DAYS):
        number = monthrange(day.year, day.month)[1] + 1 - day.day if from_the_end else day.day
        if day.weekday() in due_weekdays and day.month in due_months and number in due_days:
            positions.append(position)
    return positions


def _select(text: str, values: Sequence[int]) -> set[int]:
    """Return the values that one part of a date or time names: *, 0/5, 1,3 or 8..18/2."""
    if text == "*":
        return {*values}
    selected = set[int]()
    for entry in text.split(","):
        span, _, step = entry.partition("/")
        first, _, last = span.partition("..")
        if last:
            candidates = [value for value in values if int(first) <= value <= int(last)]
        elif step:
            candidates = [*values[values.index(int(first)) :]]
        else:
            candidates = [int(first)]
        # The settings accept some steps that systemd refuses later, such as 0 and 1.5.
        distance = int(step) if step.isdigit() else 1
        selected.update(candidates[:: max(distance, 1)])
    return selected
