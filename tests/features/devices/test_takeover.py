"""A client keeps its rules when it is named, and reports show the rules that its queries get."""

from types import SimpleNamespace

import pytest

from dns_node.config.devices_section import Devices, Sender
from dns_node.config.shared_settings import in_force
from dns_node.dns.answer.views import Views
from dns_node.features.devices import seen_addresses
from tests.features.blocking import test_controls

home = test_controls.home
MAC, ADDRESS, IPV6, ELSEWHERE = "02:00:00:00:00:20", "10.7.0.20", "fd00::20", "10.7.0.99"


@pytest.fixture(autouse=True)
def lan(home, monkeypatch):
    """The neighbour table, which is empty. ADDRESS has a rule, and the view `kids` lists it."""
    macs = {}

    def read():
        return [SimpleNamespace(address=address, mac=mac) for address, mac in macs.items()]

    monkeypatch.setattr(seen_addresses, "read_neighbours", read)
    home.do(f"BLOCK a.example device={ADDRESS}", f"BLOCK k.example device={ADDRESS} view=kids")
    return macs


def rules_of(home, *sender):
    """Return the view of a sender, and the first letters of its own blocked names."""
    settings = in_force(home.node.settings, home.stored())
    views = Views(
        settings.views, devices=Devices(settings.devices), device_rules=settings.device_rules
    )
    found = views.rules_of(Sender(*sender))
    names = found.own.blocked_names if found.own else ()
    return found.view_name, "".join(sorted(each[0] for each in names))


def report(home, device):
    return home.client.ask("GET", f"/v1/blocking/rules?device={device}")[1]


def shown(home, device):
    rules = report(home, device)["rules"]
    return "".join(sorted(each["value"][0] for each in rules if each["state"] == "active"))


def put(home, **body):
    status, reply = home.client.ask("PUT", "/v1/devices/Tablet", body)
    assert status < 300, reply
    return reply["revision"], {each["code"] for each in reply.get("messages", ())}


def test_a_mac_address_takes_over_from_all_its_addresses_until_that_is_undone(home, lan):
    lan.update({ADDRESS: MAC, IPV6: MAC})
    home.do(f"BLOCK b.example device={IPV6}")
    revision, codes = put(home, macs=[MAC])
    assert "rules_taken_over" in codes
    assert rules_of(home, ELSEWHERE, MAC) == ("kids", "ab")
    assert rules_of(home, ADDRESS) == ("", "")
    home.do(f"UNDO {revision}")
    assert [rules_of(home, each, MAC) for each in lan] == [("kids", "a"), ("", "b")]


@pytest.mark.parametrize("body", [{"macs": [MAC]}, {"addresses": [ADDRESS]}])
def test_a_further_identifier_adds_to_the_rules_of_a_device(home, lan, body):
    lan[ADDRESS] = MAC
    home.do("DEVICE add Tablet id=tab", "BLOCK b.example device=Tablet")
    assert "rules_taken_over" in put(home, name="New", **body)[1]
    assert rules_of(home, ELSEWHERE, "", "tab") == ("kids", "ab")


def test_a_stated_view_wins_over_that_of_the_address(home, lan):
    lan[ADDRESS] = MAC
    put(home, macs=[MAC], view="guests")
    assert rules_of(home, ADDRESS, MAC) == ("guests", "a")


def test_an_address_keeps_its_rules_for_queries_without_the_id(home):
    put(home, ids=["tab"], seen_at=[ADDRESS])
    assert rules_of(home, ELSEWHERE, "", "tab") == rules_of(home, ADDRESS) == ("kids", "a")


@pytest.mark.parametrize(("router", "left"), [("10.7.0.1", ("", "")), (ADDRESS, ("kids", "a"))])
def test_behind_a_router_the_caller_has_to_state_the_address(home, router, left):
    home.do(f"SETTINGS access.routers add {router}")
    assert "address_unknown" in put(home, macs=[MAC])[1]
    home.do("BLOCK b.example device=Tablet")
    assert report(home, ADDRESS)["may_be"] == ["Tablet"]
    home.do(f"DEVICE set Tablet seen-at={ADDRESS}")
    assert (rules_of(home, ADDRESS, MAC), rules_of(home, ADDRESS)) == (("kids", "ab"), left)


def test_a_device_that_is_seen_later_takes_over_with_its_first_rule(home, lan):
    put(home, macs=[MAC])
    lan[ADDRESS] = MAC
    assert shown(home, "Tablet") == "ak"
    home.do("BLOCK b.example device=Tablet")
    assert rules_of(home, ELSEWHERE, MAC)[1] == "ab"


def test_the_rules_of_another_device_stay_with_it_and_are_shown_as_hidden(home, lan):
    lan[ADDRESS] = MAC
    home.do(f"DEVICE add Old {ADDRESS}", f"DEVICE add Tablet {MAC}")
    [warning] = home.do("BLOCK b.example device=Tablet")
    assert ADDRESS in warning
    assert {shown(home, each) for each in ("Old", "Tablet", ADDRESS)} == {"bk"}
    lan.clear()
    assert shown(home, "Old") == "ak"


def test_a_device_whose_addresses_are_in_different_views_is_reported_by_address(home):
    home.do(f"DEVICE add Tablet 10.1.0.1 {IPV6}")
    assert not report(home, "Tablet")["is_view_certain"]
    assert (shown(home, "10.1.0.1"), shown(home, IPV6)) == ("k", "")
