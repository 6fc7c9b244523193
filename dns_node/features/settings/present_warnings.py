"""Lists the settings that have no effect at present, because of the values of other settings."""

from itertools import islice
from typing import Final

from msgspec import Struct

from dns_node.config.ineffective import find_unmet_dependencies
from dns_node.config.schema import Settings
from dns_node.config.setting_changes import describe_path
from dns_node.config.setting_topics import SCREENS
from dns_node.config.shared_settings import ALL
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call

WARNINGS_MAX: Final = 100


class SettingWarning(Struct):
    """Says why the setting *name*, or a part of it, has no effect. *title* names that part, and
    *screen* is the screen of the web page where the setting is changed, if it has its own."""

    name: str
    title: str
    text: str
    screen: str


class SettingWarnings(Struct):
    """The cluster-wide settings that have no effect on the responding node."""

    warnings: list[SettingWarning]


class PresentWarnings:
    """Checks each version of the settings once, because open pages ask after every change."""

    def __init__(self) -> None:
        self._checked: Settings | None = None
        self._found: list[SettingWarning] = []

    @action("GET /v1/setting-warnings", SettingWarnings, right=Need("read"))
    async def list_warnings(self, call: Call) -> SettingWarnings:
        """List the settings that have no effect because of the values of other settings."""
        if (settings := call.api.settings) is not self._checked:
            self._found = [
                SettingWarning(name, describe_path(at.where), at.for_page(), SCREENS.get(name, ""))
                for at in islice(find_unmet_dependencies(settings), WARNINGS_MAX)
                for name in ALL
                if f"{at.where}.".startswith(f"{name}.")
            ]
            self._checked = settings
        return SettingWarnings(self._found)
