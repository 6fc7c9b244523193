"""The steps that set the clocks of the nodes wrong, and correct them."""

import re

from tests.driver.names import SERVERS
from tests.driver.step import CLOCKS, step
from tests.driver.verdicts import NotDoneError, ViolationError, check, require

UNITS_S = {"h": 3600, "d": 86_400}
ERRORS = "+5h", "-5h", "+30d", "-30d", "+365d", "-365d"
MOMENTS = "running", "restart"


@step(2, (0, 1, "both"), ERRORS, MOMENTS, tiers=(CLOCKS,))
def set_clock(run, nodes, error, moment):
    """Make the clock of one node or both wrong, while they run or while they restart."""
    numbers = run.site.nodes if nodes == "both" else [nodes]
    _set_clocks(run, numbers, int(error[:-1]) * UNITS_S[error[-1]], moment)


@step(3, MOMENTS, tiers=(CLOCKS,))
def correct_clocks(run, moment):
    """Set all clocks right."""
    numbers = [n for n, error_s in enumerate(run.site.clock_errors_s()) if error_s]
    _set_clocks(run, require(numbers), 0, moment)


def _set_clocks(run, numbers, error_s, moment):
    site = run.site
    for n in numbers:
        site.cluster.machines[n].ahead_s = error_s
    if moment == "restart" and len(numbers) == 1:
        site.halt(*numbers)
        site.start()
    elif moment == "restart":
        # To the nodes, a few more hours on all clocks look like downtime, in which caches expire.
        run.signing.forget_caches()
        site.stop()
        site.start()
    site.run_for(15)
    site.skip(35)
    site.run_for(8)
    signed = {key.zone for key in run.picture.keys("signing")}
    for zone in sorted({SERVERS, *signed} - {key.zone for key in run.picture.keys("foreign")}):
        _require_change(run, zone)
    run.check_published()  # Without a rest, so within a minute.
    _check_alarms(run)


def _require_change(run, zone):
    try:
        run.request(0, "console", f"REPLACE: clock.{zone} 60 TXT {len(run.transcript)} force")
    except NotDoneError:
        raise ViolationError("no clock stops a change", zone) from None


def _check_alarms(run):
    """Check that both nodes report clocks that differ, but blame neither: nothing says which of two
    clocks is right."""
    is_disputed = len(set(run.site.clock_errors_s())) > 1
    wanted = ["clock difference"] * 2 if is_disputed else []
    found = [subject for subject, _ in run.site.alarms() if subject.startswith("clock")]
    check(found == wanted, "clocks that differ have an alarm", f"{found}, not {wanted}")
    blamed = re.findall("ALARM: the clock of node .*", run.site.log())
    check(not blamed, "no node is blamed for its clock", str(blamed))


@step(2, (0, 0, 40), tiers=(CLOCKS,))
def restart(run, downtime_days):
    """Kill both nodes, and start them again."""
    run.site.stop(downtime_days * 86_400)
    run.site.start()
    run.check_at_rest()


@step(3, tiers=(CLOCKS,))
def new_leader(run):
    """Let the other node lead."""
    run.request(0, "console", "MOVE-LEADER")
