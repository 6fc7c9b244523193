"""Logins, rights and bad input at Pi-hole's API. tests/end_to_end/dashboards has its clients."""

import asyncio
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.accounts.browsers import Browser
from dns_node.features.accounts.login_limits import NETWORK_FREE
from dns_node.features.statistics.history import Report, Step, Top, find_starts
from dns_node.features.statistics.summary import summarize
from dns_node.integrations.pihole.figures import divide_into_slots
from dns_node.integrations.pihole.router import GRACE_S, SESSION_VALIDITY_S, SESSIONS_MAX, Sessions
from dns_node.interfaces.http.router import HttpRequest
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import Program
from tests.worlds import WORLD, StillClock

HERE, ELSEWHERE = "192.0.2.3", "192.0.2.4"
BLOCKING = "/api/dns/blocking"


class Dashboard(Program):
    def send(self, method, target, body=None, address=HERE, **headers):
        octets = b"" if body is None else json.dumps(body).encode()
        request = HttpRequest(method, target, headers, octets, address)
        return asyncio.run(self.interfaces.answer(request))

    def log_in(self, password=None, address=HERE):
        return self.send("POST", "/api/auth", {"password": password or self.token}, address)

    def new_sid(self):
        return json.loads(self.log_in().octets)["session"]["sid"]

    def type(self, line):
        assert ask(session_at(self.node), line).exit_status == 0, line


@pytest.fixture
def dashboard(tmp_path):
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield Dashboard(node, f"allow read, settings from {HERE}")
    node.close()


def test_home_assistant_recognizes_version_6_without_using_up_its_logins(dashboard):
    reply = dashboard.send("GET", "/api/info/version")
    assert (reply.status, json.loads(reply.octets)["error"]["key"]) == (401, "unauthorized")
    assert {dashboard.log_in("wrong_password").status for _ in range(2 * NETWORK_FREE)} == {401}
    assert dashboard.log_in().status == 200


def test_guessing_delays_all_logins_from_that_address(dashboard):
    statuses = [dashboard.log_in(f"program_{n + 1:048x}").status for n in range(NETWORK_FREE + 1)]
    assert statuses == [401] * NETWORK_FREE + [429]
    assert dashboard.log_in().status == 429
    login = dashboard.node.logins.log_in("anna", "a password", "", HERE, Browser(HERE))
    assert asyncio.run(login).wait_s


def test_a_session_needs_no_write_and_works_only_here_and_from_its_address(dashboard):
    applied = dashboard.node.machine.applied()
    assert dashboard.log_in(address=ELSEWHERE).status == 403
    sid = dashboard.new_sid()
    assert dashboard.node.machine.applied() == applied
    assert dashboard.send("GET", f"/api/auth?sid={sid}").status == 200
    assert dashboard.send("GET", "/api/auth", address=ELSEWHERE, sid=sid).status == 401
    for path in ("/v1/blocking", "/api/v1/servers"):
        assert dashboard.send("GET", path, sid=sid, authorization=f"Bearer {sid}").status == 401
    assert dashboard.send("DELETE", "/api/auth", sid=sid).status == 204
    assert dashboard.send("GET", "/api/auth", sid=sid).status == 401


@pytest.mark.parametrize("line", ["ACCOUNT set program token", "ACCOUNT remove program"])
def test_a_session_ends_with_its_token(dashboard, line):
    sid = dashboard.new_sid()
    dashboard.type(line)
    assert dashboard.send("GET", "/api/auth", sid=sid).status == 401


def test_a_session_has_the_current_rights_of_its_account(dashboard):
    sid = dashboard.new_sid()
    assert dashboard.send("POST", BLOCKING, {"blocking": False, "timer": 9}, sid=sid).status == 200
    dashboard.type("ACCOUNT set program allow read")
    for is_on in (True, False):
        assert dashboard.send("POST", BLOCKING, {"blocking": is_on}, sid=sid).status == 403
    state = json.loads(dashboard.send("GET", BLOCKING, sid=sid).octets)
    assert state == {"blocking": "disabled", "timer": 9}


@pytest.mark.parametrize(
    "body",
    [
        None,
        {},
        {"blocking": "no"},
        {"blocking": False, "timer": -1},
        {"blocking": False, "timer": 1e300},
        {"blocking": True, "timer": 5},
    ],
)
def test_a_bad_switch_changes_nothing(dashboard, body):
    applied = dashboard.node.machine.applied()
    assert dashboard.send("POST", BLOCKING, body, sid=dashboard.new_sid()).status == 400
    assert dashboard.node.machine.applied() == applied


@pytest.mark.parametrize(
    ("password", "status"), [(5, 400), ("ü_" + "0" * 48, 401), ("a" * 60_000, 401)], ids=range(3)
)
def test_a_malformed_password_is_refused(dashboard, password, status):
    assert dashboard.log_in(password).status == status


def test_other_sites_may_call_only_these_paths_and_without_cookies(dashboard):
    preflight = dashboard.send("OPTIONS", "/api/stats/summary")
    allowed = dict(preflight.headers)["Access-Control-Allow-Headers"].lower().split(", ")
    assert preflight.status == 204 and {"content-type", "x-ftl-sid", "x-ftl-csrf"} <= set(allowed)
    for reply in (preflight, dashboard.log_in(), dashboard.log_in("wrong")):
        assert dict(reply.headers)["Access-Control-Allow-Origin"] == "*"
        assert not {"Access-Control-Allow-Credentials", "Set-Cookie"} & dict(reply.headers).keys()
    for path in ("/api", "/api/v1/servers", "/v1/blocking"):
        assert "Access-Control-Allow-Origin" not in dict(dashboard.send("OPTIONS", path).headers)


def test_sessions_expire_and_one_token_cannot_crowd_out_another():
    clock = StillClock()
    table = Sessions(clock.monotonic, WORLD.rng)
    quiet = table.begin("quiet", HERE)
    busy = [table.begin("busy", HERE) for _ in range(SESSIONS_MAX)]
    clock.advance(SESSION_VALIDITY_S)
    assert [table.token_of(sid, HERE) for sid in (quiet, busy[0], busy[-1])] == [
        "quiet",
        "",
        "busy",
    ]
    clock.advance(GRACE_S)
    assert not table.token_of(quiet, HERE)


@given(st.integers(10**9, 10**9 + 1800), st.integers(0, 50), st.integers(0, 50))
def test_the_145_slots_end_now_and_add_up_to_the_totals(now_s, blocked, others):
    step = Step(900, {"queries_udp": blocked + others, "recursion_blocked": blocked})
    report = Report(0, dict.fromkeys(find_starts("24h", now_s), step), Top(), has_names=False)
    history = summarize("24h", now_s, {"0": report})
    slots = divide_into_slots(history, now_s)
    assert len(slots) == 145 and abs(slots[-1]["timestamp"] - now_s) <= 300
    assert sum(each["total"] for each in slots) == history.sum.queries
    assert sum(each["blocked"] for each in slots) == history.sum.blocked
    assert all(0 <= each["blocked"] <= each["total"] for each in slots)
