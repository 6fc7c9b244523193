"""The manual's examples of hosting zones work, and print what it shows."""

from tests.end_to_end.pages.manual import MARKS, each_session, run_session
from tests.end_to_end.pages.plans import zones

pytestmark = MARKS


@each_session(
    zones.PLANS,
    ("zone-checks.md", "zone-files.md", "records.md", "console.md", "configuration.md"),
    ("delegations.md", "views.md", "dnssec.md"),
    ("web-page.md", "accounts.md", "http.md", "updates.md", "powerdns-api.md", "directadmin.md"),
    ("transfers.md#backends", "transfers.md"),
)
def test_what_the_manual_says_works(session: tuple[str, ...]) -> None:
    run_session(session)
