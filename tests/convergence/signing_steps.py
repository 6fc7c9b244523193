"""The steps that sign zones, replace their keys, let time pass, and
make the secondary server fall behind."""

from tests.convergence.names import FIRM, FORWARD, LAB, SECONDARY, SHOP, ZONES
from tests.convergence.oracle import Key, keys_of
from tests.convergence.steps import step
from tests.convergence.verdicts import check, require

ANY_SIGNED = "signed"
"""As an argument, the first of the zones that are signed."""
ORDERS = "on", "on", "off", "roll", "roll", "roll:zsk", "roll:ED25519", "resign", "nsec3", "nsec"


def _find_signed(model, zone):
    signed = [key.zone for key in keys_of(model.entered, "signing")]
    return require(signed)[0] if zone == ANY_SIGNED else require(zone in signed and zone)


@step(2, (*FORWARD, FIRM, SHOP), ("combined", "separate"))
def sign(model, zone, keys):
    require(Key("zone", zone) in model.entered)
    model.say(f"DNSSEC {zone} on {keys}")
    model.entered[Key("signing", zone)] = True


@step(6, (*ZONES, FIRM, LAB, LAB, *[ANY_SIGNED] * 16), ORDERS)
def dnssec(model, zone, order):
    if order != "on" or zone == ANY_SIGNED:
        zone = _find_signed(model, zone)
    require(Key("zone", zone) in model.entered)
    is_signed = model.entered.get(Key("signing", zone))
    is_done = model.is_accepted(f"DNSSEC {zone} {order.replace(':', ' ')}")
    check(is_done or order != "resign" or not is_signed, "resign works in any state", zone)
    require(is_done)
    if order in ("on", "off"):
        model.entered[Key("signing", zone)] = order == "on"


@step(2, (*FORWARD, *[ANY_SIGNED] * 8), ("1d", "1d", "30d", "unlimited"), ("-", "zsk"))
def lifetime(model, zone, time, role):
    model.say(f"DNSSEC {_find_signed(model, zone)} lifetime {time} {role.strip('-')}")


@step(2)
def toggle_secondary(model):
    """Keep the secondary server from transferring zones, or let it catch up."""
    model.site.secondary.toggle()


@step(3, ("2", "2", "30", "200"))
def wait_hours(model, hours):
    """Let time pass. A rollover whose wait ends meanwhile must go on, or say why it can't."""
    site = model.site
    site.skip(int(hours) * 3600)
    model.rest()
    if any(site.clock_errors_s()):
        return
    for zone in model.signing.find_overdue():
        check(site.secondary.is_cut_off, "a rollover goes on when nothing holds it", zone)
        reply = model.say(f"DNSSEC {zone}")
        check(SECONDARY in reply, "a rollover names the server that it waits for", reply)
