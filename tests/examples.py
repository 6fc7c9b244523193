"""How many examples the quick tests get: a tenth for a property, and one of several seeds."""

from collections.abc import Iterable

import pytest
from hypothesis import settings

QUICK = 20
"""What the profile ``quick`` gives to a property that names no number."""


def examples(number: int) -> settings:
    """Return the settings for *number* examples."""
    is_quick = settings.default.max_examples == QUICK
    return settings(max_examples=max(QUICK, number // 10) if is_quick else number)


def first_is_quick(values: Iterable[object]) -> list[object]:
    """Return *values* for `parametrize`, with all but the first marked as long."""
    first, *others = values
    return [first, *(pytest.param(each, marks=pytest.mark.long) for each in others)]
