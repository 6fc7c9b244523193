"""Hides roaming ids and the secrets of URLs in settings."""

import json
import re
from collections.abc import Iterable, Set
from dataclasses import replace
from typing import Any, Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import (
    CLIENT_LISTS,
    DEVICES,
    ROAMING_ID_CHARACTERS_MIN,
    Devices,
    DeviceSection,
    hash_id,
    is_hashed_id,
)
from dns_node.config.list_passwords import hide_secrets, may_have_urls, replace_urls
from dns_node.config.schema import Settings

WITH_DEVICE_IDS: Final = (DEVICES, DEVICE_RULES, VIEWS, *CLIENT_LISTS)
"""The settings in which the id of a device can be written."""

_LONG_ID: Final = re.compile(r'(?<=[" ])(?<!"name":")[A-Za-z0-9-]{16,63}(?=[" ])')
_STRING: Final = re.compile(r'"(?:[^"\\]|\\.)*"')


def hashed_ids(devices: Iterable[DeviceSection]) -> set[str]:
    """Return the hashes among the ids of *devices*."""
    return {each for device in devices for each in device.ids if is_hashed_id(each)}


def hide_ids(text: str, hashes: Set[str]) -> str:
    """Return the JSON *text* with each id replaced by its hash, if that is one of *hashes*."""

    def hide(word: re.Match[str]) -> str:
        return hashed if (hashed := hash_id(word[0].lower())) in hashes else word[0]

    return _LONG_ID.sub(hide, text) if hashes else text


def with_hashed_references(settings: Settings) -> Settings:
    """Return *settings* in which all references to a roaming id use its hash, like `devices`."""
    logging = settings.logging
    references = [item for view in settings.views for item in view.devices]
    references += [each.device for each in settings.device_rules]
    references += [*logging.ignored_clients, *logging.uncounted_clients]
    long = {each for each in references if len(each) >= ROAMING_ID_CHARACTERS_MIN}
    if not long:
        return settings
    as_listed = Devices(settings.devices).as_listed
    if all(as_listed(each) == each for each in long):
        return settings

    def listed(items: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(as_listed, items))

    return replace(
        settings,
        views=tuple(replace(view, devices=listed(view.devices)) for view in settings.views),
        device_rules=tuple(replace(r, device=as_listed(r.device)) for r in settings.device_rules),
        logging=replace(
            logging,
            ignored_clients=listed(logging.ignored_clients),
            uncounted_clients=listed(logging.uncounted_clients),
        ),
    )


def may_have_secrets(setting: str) -> bool:
    """Return whether `hide_in_setting` can change the value of *setting*."""
    return setting in WITH_DEVICE_IDS or may_have_urls(setting)


def hide_in_setting(setting: str, text: str, hashes: Set[str]) -> str:
    """Return *text*, which is JSON from *setting*, without secrets in its URLs, and without the ids
    that have one of the *hashes*."""
    if may_have_urls(setting):
        text = replace_urls(text, lambda url: hide_secrets(url, setting))
    return hide_ids(text, hashes) if setting in WITH_DEVICE_IDS else text


class Spelling:
    """Makes JSON values of *setting* comparable, whether their secrets are hidden or not. A secret
    is spelled out if one of the values *in_clear* has it, and is hidden otherwise."""

    def __init__(self, setting: str, hashes: Set[str], *in_clear: Any):
        self._setting, self._hashes = setting, hashes
        strings = _STRING.findall(json.dumps(in_clear)) if may_have_secrets(setting) else ()
        pairs = ((hide_in_setting(setting, each, hashes), each) for each in strings)
        self._clear = {hidden: clear for hidden, clear in pairs if hidden != clear}

    def hidden(self, value: Any) -> Any:
        """Return *value* without secrets."""
        if not may_have_secrets(self._setting):
            return value
        text = json.dumps(value, separators=(",", ":"))
        return json.loads(hide_in_setting(self._setting, text, self._hashes))

    def of(self, value: Any) -> Any:
        """Return *value* in this spelling."""
        if not self._clear:
            return self.hidden(value)
        text = json.dumps(self.hidden(value))
        return json.loads(_STRING.sub(lambda each: self._clear.get(each[0], each[0]), text))
