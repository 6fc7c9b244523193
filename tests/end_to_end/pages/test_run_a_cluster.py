"""The manual's examples of running a cluster work, and print what it shows."""

from tests.end_to_end.pages.manual import MARKS, each_session, run_session
from tests.end_to_end.pages.plans import cluster, kubernetes

pytestmark = MARKS


@each_session(
    cluster.PLANS | kubernetes.PLANS,
    ("guides/containers.md", "guides/install.md"),
    ("guides/kubernetes.md", "reference/kubernetes.md"),
    ("tutorials/cluster.md", "guides/members.md"),
    (
        "guides/monitoring.md",
        "guides/query-log.md",
        "guides/security.md",
        "guides/upgrading.md",
        "development/releasing.md",
        "development/mutation.md",
        "development/replication-simulation.md",
    ),
)
def test_what_the_manual_says_works(session: tuple[str, ...]) -> None:
    run_session(session)
