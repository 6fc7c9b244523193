"""The steps that set the clocks of the nodes wrong, and correct them."""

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
    names = list(model.cluster.clock_errors_s) if nodes == "both" else [nodes]
    _set_clocks(model, names, int(error[:-1]) * UNITS_S[error[-1]], moment)


@step(3, MOMENTS)
def correct_clocks(model, moment):
    names = [name for name, error_s in model.cluster.clock_errors_s.items() if error_s]
    _set_clocks(model, require(names), 0, moment)


def _set_clocks(model, names, error_s, moment):
    cluster = model.cluster
    cluster.clock_errors_s |= dict.fromkeys(names, error_s)
    if moment == "restart" and len(names) == 1:
        cluster.stop_node(*names)
        cluster.start_node(*names)
    elif moment == "restart":
        # To the nodes, a few more hours on all clocks look like downtime, in which caches expire.
        model.signing.forget_caches()
        cluster.stop()
        cluster.start()
    cluster.clock.pump([1] * 20 + [5] * 8)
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
    is_disputed = len(set(model.cluster.clock_errors_s.values())) > 1
    wanted = ["clock difference"] * 2 if is_disputed else []
    found = [subject for subject, _ in model.cluster.alarms() if subject.startswith("clock")]
    check(found == wanted, "clocks that differ have an alarm", f"{found}, not {wanted}")
    blamed = model.cluster.raised & {f"clock {name}" for name in model.cluster.clock_errors_s}
    check(not blamed, "no node is blamed for its clock", str(blamed))
