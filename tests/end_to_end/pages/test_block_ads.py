"""The manual's examples of blocking and resolving work, and print what it shows."""

from tests.end_to_end.pages.manual import MARKS, each_session, run_session
from tests.end_to_end.pages.plans import home

pytestmark = MARKS


@each_session(
    home.PLANS,
    ("guides/resolving.md", "guides/shared-cache.md", "guides/devices.md", "guides/dashboards.md"),
    ("guides/blocking.md", "guides/family.md", "reference/block-lists.md"),
)
def test_what_the_manual_says_works(session: tuple[str, ...]) -> None:
    run_session(session)
