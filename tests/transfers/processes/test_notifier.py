"""The notifier, with a secondary server on a loopback port."""

import asyncio
import socket
import time
from contextlib import ExitStack, closing

import dns.flags
import dns.message
import dns.opcode
import dns.rrset
import pytest

from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import NotifyOrders, ServerSerial
from dns_node.features.transfers.processes.notifier import Notifier
from dns_node.service.changed_zones import REVISIONS_AT_ONCE
from dns_node.service.requests.request import Edits
from dns_node.transfers.secondary_state import BEHIND_S_MAX
from tests.cluster.operations.commands import add
from tests.interfaces.fake_node import ME
from tests.service.overlay_node import APEX, ZONE, OverlayNode
from tests.system_clock import YEAR_S, set_clock_error
from tests.worlds import WORLD


async def acknowledge_notify(secondary):
    """Answer all messages on the socket *secondary*, without a serial, until one is a NOTIFY."""
    while True:
        octets, sender = await asyncio.get_running_loop().sock_recvfrom(secondary, 512)
        message = dns.message.from_wire(octets)
        secondary.sendto(dns.message.make_response(message).to_wire(), sender)
        if message.opcode() == dns.opcode.NOTIFY:
            return


@pytest.mark.parametrize("ahead_s", [YEAR_S, -YEAR_S])
def test_notify_and_lag_follow_a_corrected_clock(tmp_path, monkeypatch, ahead_s):
    async def correct_clock(store, secondary):
        states = asyncio.Queue()
        notifier = Notifier(
            store, "0", CurrentViews(tmp_path), dict, states.put_nowait, world=WORLD
        )
        notifier.obey(NotifyOrders(True, (f"127.0.0.1:{secondary.getsockname()[1]}",)))
        running = asyncio.ensure_future(notifier.run())
        await acknowledge_notify(secondary)
        set_clock_error(monkeypatch, 0)
        await states.get()
        notifier.request(APEX)
        await acknowledge_notify(secondary)
        (state,) = await states.get()
        running.cancel()
        return state

    with (
        closing(OverlayNode(tmp_path, monkeypatch)) as node,
        socket.socket(type=socket.SOCK_DGRAM) as secondary,
    ):
        node.make(add(f"www.{ZONE} A 192.0.2.1"))
        secondary.bind(("127.0.0.1", 0))
        secondary.setblocking(False)
        set_clock_error(monkeypatch, ahead_s)
        state = asyncio.run(asyncio.wait_for(correct_clock(node.store, secondary), 30))
    assert 0 <= time.time() - state.behind_since_ms / 1000 < BEHIND_S_MAX


def test_the_leader_asks_the_secondaries_of_each_zone_for_its_serial(tmp_path, monkeypatch):
    async def ask(store, secondary, server):
        notifier = Notifier(store, "0", CurrentViews(tmp_path), dict, print, world=WORLD)
        notifier.obey(NotifyOrders(False, (server,)))
        assert await notifier.ask_serials([APEX]) is None
        notifier.obey(NotifyOrders(True, (server,)))
        asking = asyncio.ensure_future(notifier.ask_serials([b"\4gone\0", APEX]))
        octets, sender = await asyncio.get_running_loop().sock_recvfrom(secondary, 512)
        reply = dns.message.make_response(dns.message.from_wire(octets))
        reply.flags |= dns.flags.AA
        reply.answer.append(dns.rrset.from_text(f"{ZONE}.", 60, "IN", "SOA", ". . 77 1 1 1 1"))
        secondary.sendto(reply.to_wire(), sender)
        return await asking

    with (
        closing(OverlayNode(tmp_path, monkeypatch)) as node,
        socket.socket(type=socket.SOCK_DGRAM) as secondary,
    ):
        node.make(add(f"www.{ZONE} A 192.0.2.1"))
        secondary.bind(("127.0.0.1", 0))
        secondary.setblocking(False)
        server = f"127.0.0.1:{secondary.getsockname()[1]}"
        found = asyncio.run(asyncio.wait_for(ask(node.store, secondary, server), 30))
    assert found == [[], [ServerSerial(server, 77)]]


def test_each_zone_is_notified_after_more_changes_than_one_step_reads(tmp_path, monkeypatch):
    async def answer_until(kind, wanted):
        loop = asyncio.get_running_loop()
        while wanted:
            octets, sender = await loop.sock_recvfrom(secondary, 512)
            reply = dns.message.make_response(dns.message.from_wire(octets))
            name = reply.question[0].name
            with node.store.snapshot() as snapshot:
                soa = f". . {snapshot.zone(name.to_wire()).serial} 1 1 1 1"
            reply.flags |= dns.flags.AA
            reply.answer.append(dns.rrset.from_text(name, 60, "IN", "SOA", soa))
            secondary.sendto(reply.to_wire(), sender)
            if reply.opcode() == kind:
                wanted.discard(name.to_text())

    async def fall_behind():
        notifier = Notifier(node.store, "0", CurrentViews(tmp_path), dict, bool, world=WORLD)
        notifier.obey(NotifyOrders(True, (f"127.0.0.1:{secondary.getsockname()[1]}",)))
        running = asyncio.ensure_future(notifier.run())
        await answer_until(dns.opcode.QUERY, set(zones))
        for number, zone in enumerate([zones[0], *[zones[1]] * REVISIONS_AT_ONCE, zones[2]]):
            await node.store.change(ME, Edits((add(f"n{number}.{zone} A 192.0.2.2"),)))
        await answer_until(dns.opcode.NOTIFY, set(zones))
        running.cancel()

    zones = ["a.example.", "b.example.", "c.example."]
    with (
        closing(OverlayNode(tmp_path, monkeypatch)) as node,
        socket.socket(type=socket.SOCK_DGRAM) as secondary,
    ):
        for zone in zones:
            node.make(add(f"www.{zone} A 192.0.2.1"))
        secondary.bind(("127.0.0.1", 0))
        secondary.setblocking(False)
        asyncio.run(asyncio.wait_for(fall_behind(), 60))


def test_a_change_of_the_list_keeps_the_state_of_the_servers_that_stay(tmp_path, monkeypatch):
    async def replace_neighbor():
        reports = asyncio.Queue()

        async def reported(is_ready):
            while not is_ready(states := {each.server: each for each in await reports.get()}):
                pass
            return states

        notifier = Notifier(
            node.store, "0", CurrentViews(tmp_path), dict, reports.put_nowait, world=WORLD
        )
        notifier.obey(NotifyOrders(True, (staying, removed)))
        running = asyncio.ensure_future(notifier.run())
        await acknowledge_notify(sockets[0])
        before = await reported(lambda states: states[staying].behind)
        notifier.obey(NotifyOrders(True, (staying, added)))
        after = await reported(lambda states: added in states)
        running.cancel()
        return before, after

    with closing(OverlayNode(tmp_path, monkeypatch)) as node, ExitStack() as stack:
        node.make(add(f"www.{ZONE} A 192.0.2.1"))
        sockets = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(3)]
        for each in sockets:
            each.bind(("127.0.0.1", 0))
            each.setblocking(False)
        staying, removed, added = (f"127.0.0.1:{each.getsockname()[1]}" for each in sockets)
        before, after = asyncio.run(asyncio.wait_for(replace_neighbor(), 30))
    assert after.keys() == {staying, added}
    assert after[staying].behind == 1
    assert after[staying].behind_since_ms == pytest.approx(before[staying].behind_since_ms, abs=100)
    assert after[added].unchecked + after[added].behind == 1
