"""The manual's examples of accounts and interfaces work, and print what it shows."""

from tests.end_to_end.pages.manual import MARKS, each_session, run_session
from tests.end_to_end.pages.plans import interfaces

pytestmark = MARKS


@each_session(
    interfaces.PLANS,
    (
        "guides/web-page.md",
        "guides/accounts.md",
        "guides/remote-ctl.md",
        "guides/openid.md",
        "guides/http.md",
        "reference/http-api.md",
        "guides/updates.md",
        "guides/kerberos.md",
        "reference/update-protocols.md",
        "guides/powerdns-api.md",
        "guides/directadmin.md",
    ),
)
def test_what_the_manual_says_works(session: tuple[str, ...]) -> None:
    run_session(session)
