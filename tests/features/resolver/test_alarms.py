"""When servers that don't answer are worth an alarm."""

from tempfile import TemporaryDirectory
from types import SimpleNamespace

import msgspec
import pytest
from msgspec.structs import replace

from dns_node.features.resolver.alarms import (
    ANCHORS,
    UNANSWERED_MIN,
    ResolverWatch,
    find_problems,
)
from dns_node.resolver.failure_causes import Cause
from dns_node.resolver.from_config import read
from dns_node.resolver.upstreams.server_sets import SetReport
from dns_node.service.alarms import Alarms
from tests.service.background import run_tasks
from tests.worlds import WORLD

ROOT = SetReport("", False, ("192.0.2.1", "192.0.2.2"), 1_800_000_000.0, UNANSWERED_MIN)


def test_the_alarm_names_the_servers_and_since_when():
    ((subject, text),) = find_problems([ROOT]).items()
    assert subject == "resolver root"
    assert "192.0.2.1" in text and "2027-01-15 08:00:00" in text


def test_a_stray_question_on_a_machine_without_the_internet_raises_no_alarm():
    assert not find_problems([replace(ROOT, unanswered=UNANSWERED_MIN - 1)])


def test_the_workers_count_together_and_each_set_of_servers_by_itself():
    earlier = replace(ROOT, unanswered=1, since_s=ROOT.since_s - 60)
    route = replace(ROOT, route="corp.example", are_forwarders=True)
    found = find_problems([replace(ROOT, unanswered=UNANSWERED_MIN - 1), earlier, route])
    assert set(found) == {"resolver root", "resolver corp.example"}
    assert "07:59:00" in found["resolver root"]


def watch(recursion, reply):
    """Return the subjects of the alarms after a worker has resolved names and gives *reply*."""

    async def ask_workers(_message):
        return {0: msgspec.json.decode(msgspec.json.encode(reply))}

    settings = SimpleNamespace(is_resolving=True, recursion=read(recursion))
    api = SimpleNamespace(settings=settings, ask_workers=ask_workers, alarms=Alarms(WORLD.clock))
    made = ResolverWatch(api, SimpleNamespace(totals=lambda names: dict.fromkeys(names, 1)))
    with TemporaryDirectory() as data_dir:
        api.launch = SimpleNamespace(node=SimpleNamespace(data_dir=data_dir))
        run_tasks(api, made)
    assert not api.alarms.texts() and made.has_news == bool(made.problems())
    return set(made.problems())


def test_the_reports_of_workers_become_alarms():
    assert not watch({}, {"lost": []})
    assert watch({}, {"lost": [replace(ROOT, cause=Cause.STRIPPED)]}) == {"resolver root"}
    assert watch({}, {"revoked": ["."]}) == {ANCHORS}


def test_a_trust_anchor_that_validates_nothing_raises_an_alarm_without_any_question(tmp_path):
    (path := tmp_path / "anchors").write_text(f". DS 12345 7 2 {'ab' * 32}\n")
    assert watch({"trust_anchors": str(path)}, {"is_off": True}) == {ANCHORS}


@pytest.mark.parametrize(("server", "is_withdrawn"), [("192.0.2.1", True), ("192.0.2.2", False)])
def test_new_settings_are_a_recovery_only_for_new_servers(tmp_path, server, is_withdrawn):
    lost = msgspec.to_builtins([replace(ROOT, route="corp.example", are_forwarders=True)])

    async def ask_workers(_message):
        return {0: {"lost": lost}}

    def settings_with(servers):
        routes = [{"suffix": suffix, "servers": [each]} for suffix, each in servers.items()]
        return SimpleNamespace(is_resolving=True, recursion=read({"routes": routes}))

    api = SimpleNamespace(ask_workers=ask_workers, alarms=Alarms(WORLD.clock))
    api.settings = settings_with({"corp.example": "192.0.2.1"})
    api.launch = SimpleNamespace(node=SimpleNamespace(data_dir=tmp_path))
    made, withdrawn = ResolverWatch(api, SimpleNamespace(totals=lambda _: {"queries": 1})), []
    api.alarms.withdrawn.add_listener(lambda *event: withdrawn.append(event))
    run_tasks(api, made)
    ((subject, text),) = made.problems().items()
    api.alarms.note(subject, text)
    api.settings = settings_with({"corp.example": server, "other.example": "192.0.2.9"})
    run_tasks(api, made)
    api.alarms.note(subject, "")
    assert bool(withdrawn) == is_withdrawn
