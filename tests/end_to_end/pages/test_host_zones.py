"""The manual's examples of hosting zones work, and print what it shows."""

from tests.end_to_end.pages.manual import MARKS, each_session, run_session
from tests.end_to_end.pages.plans import zones

pytestmark = MARKS


@each_session(
    zones.PLANS,
    (
        "guides/zone-checks.md",
        "guides/zone-files.md",
        "guides/records.md",
        "reference/console.md",
        "reference/configuration.md",
    ),
    (
        "guides/delegations.md",
        "guides/views.md",
        "guides/pools.md",
        "guides/dnssec.md",
        "reference/signing.md",
    ),
    ("guides/backends.md", "guides/transfers.md"),
)
def test_what_the_manual_says_works(session: tuple[str, ...]) -> None:
    run_session(session)
