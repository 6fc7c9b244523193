"""Lists the settings by topic for the web page, each with its effective value and its source."""

from itertools import islice
from typing import Any, Final, Literal

from msgspec import Struct

from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.setting_forms import Form, form_of
from dns_node.config.setting_origin import config_path, find_override
from dns_node.config.setting_topics import SCREENS, find_topic, title_of
from dns_node.config.shared_settings import ALL, is_in_file, node_local_keys
from dns_node.features.settings.actions import HIDDEN, describe_setting
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.reading import SettingState, list_settings
from dns_node.service.slices import Slices
from dns_node.store.history import parse_history
from dns_node.wire.account_names import display_name

REVISIONS_MAX: Final = 200_000
"""Maximum number of history rows searched for the last change of each setting."""


class SettingInForce(Struct):
    """One setting on this node: its effective *value*, and where that value comes from (*origin*).
    *place* names the file, variable or option that overrides the cluster's value. *form* describes
    the setting's input field, and *screen* is the part of the web page where it is changed."""

    form: Form
    value: Any
    origin: Literal["default", "cluster", "file", "environment", "option"]
    place: str
    screen: str


class SettingTopic(Struct):
    """A titled group of related settings."""

    title: str
    settings: list[SettingInForce]


class OwnKey(Struct):
    """A per-node key that can be set only in the node's own configuration.  *given*: this node sets
    it."""

    name: str
    title: str
    description: str
    given: bool


class SettingTopics(Struct):
    """All cluster-wide settings, with their effective values on *node*.  The *own_keys* can be set
    only in its configuration *file* ('' if it has none)."""

    node: str
    topics: list[SettingTopic]
    own_keys: list[OwnKey]
    file: str


class SettingAuthor(Struct):
    """The account that last changed the setting *name*, and when (Unix time in ms)."""

    name: str
    actor: str
    at_ms: int
    revision: int
    display_actor: str


class SettingAuthors(Struct):
    """The last changes of the settings that don't have their defaults."""

    authors: list[SettingAuthor]


@action("GET /v1/setting-topics", SettingTopics, right=Need("read"))
async def list_topics(call: Call) -> SettingTopics:
    """List the settings by topic, each with its effective value on the responding node."""
    with call.api.store.snapshot() as snapshot:
        states = list_settings(snapshot, call.api.settings)
    may_see_all = call.may(Need("settings"))
    topics: dict[str, list[SettingInForce]] = {}
    for state in sorted(states, key=lambda state: find_topic(state.setting.name)):
        title = find_topic(state.setting.name)[2]
        topics.setdefault(title, []).append(_in_force(call, state, may_see_all))
    launch = call.api.launch
    own = [
        OwnKey(name, title_of(name), describe(), is_in_file(launch.settings, name))
        for name, describe in node_local_keys()
    ]
    found = [SettingTopic(*each) for each in topics.items()]
    return SettingTopics(call.api.node_id, found, own, config_path(launch))


def _in_force(call: Call, state: SettingState, may_see_all: bool) -> SettingInForce:
    setting = state.setting
    form, screen = form_of(setting), SCREENS.get(setting.name, "")
    own = find_override(call.api.launch, setting)
    if own is None:
        value = describe_setting(state, may_see_all).value
        return SettingInForce(
            form, value, "default" if state.stored is None else "cluster", "", screen
        )
    # The right to change cluster settings does not include reading a machine's own secrets.
    is_hidden = setting.name in PRIVATE and own.value is not None
    return SettingInForce(form, HIDDEN if is_hidden else own.value, own.origin, own.place, screen)


@action("GET /v1/setting-authors", SettingAuthors, right=Need("read"), is_search=True)
async def list_authors(call: Call) -> SettingAuthors:
    """List who last changed each setting, according to the recent history."""
    found, slices = SettingAuthors([]), Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        wanted = {name for name, _ in snapshot.settings() if name in ALL}
        for value in islice(snapshot.stored_histories(), REVISIONS_MAX):
            if not wanted:
                break
            await slices.rest()
            if not any(name.encode() in value for name in wanted):
                continue
            row = parse_history(value)
            for name in sorted(wanted.intersection(row.changed_settings())):
                wanted.remove(name)
                found.authors.append(
                    SettingAuthor(name, row.actor, row.at_ms, row.revision, display_name(row.actor))
                )
    return found
