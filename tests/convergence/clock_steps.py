"""The steps that set the clocks of the nodes wrong, and correct them."""

import re

from tests.convergence.names import FORWARD
from tests.convergence.oracle import Key, records
from tests.convergence.steps import put, step
from tests.convergence.verdicts import NotDoneError, ViolationError, check, require

UNITS_S = {"h": 3600, "d": 86_400}
ERRORS = "+5h", "-5h", "+30d", "-30d", "+365d", "-365d"
MOMENTS = "running", "restart"


@step(2, ("0", "1", "both"), ERRORS, MOMENTS)
def set_clock(model, nodes, error, moment):
    """Make the clock of one node or both wrong, while they run or while they restart."""
    numbers = model.site.nodes if nodes == "both" else [int(nodes)]
    _set_clocks(model, numbers, int(error[:-1]) * UNITS_S[error[-1]], moment)


@step(3, MOMENTS)
def correct_clocks(model, moment):
    numbers = [n for n, error_s in enumerate(model.site.clock_errors_s()) if error_s]
    _set_clocks(model, require(numbers), 0, moment)


def _set_clocks(model, numbers, error_s, moment):
    site = model.site
    for n in numbers:
        site.cluster.machines[n].ahead_s = error_s
    if moment == "restart" and len(numbers) == 1:
        site.cluster.down(*numbers)
        site.start()
    elif moment == "restart":
        # To the nodes, a few more hours on all clocks look like downtime, in which caches expire.
        model.signing.forget_caches()
        site.stop()
        site.start()
    site.run_for(15)
    site.skip(35)
    site.run_for(8)
    for zone in FORWARD:
        if model.entered.get(Key("signing", zone)):
            _require_change(model, zone)
    _require_change(model, "example.net")
    model.check_published()  # Without a rest, so within a minute.
    _check_alarms(model)


def _require_change(model, zone):
    try:
        put(model, "console", f"clock.{zone}", "TXT", records(60, f'"{len(model.transcript)}"'))
    except NotDoneError:
        raise ViolationError("no clock stops a change", zone) from None


def _check_alarms(model):
    """Check that both nodes report clocks that differ, but blame neither: nothing says which of two
    clocks is right."""
    is_disputed = len(set(model.site.clock_errors_s())) > 1
    wanted = ["clock difference"] * 2 if is_disputed else []
    found = [subject for subject, _ in model.site.alarms() if subject.startswith("clock")]
    check(found == wanted, "clocks that differ have an alarm", f"{found}, not {wanted}")
    blamed = re.findall("ALARM: the clock of node .*", model.site.log())
    check(not blamed, "no node is blamed for its clock", str(blamed))
