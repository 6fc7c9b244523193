"""The `alarms` section: where alarms are sent."""

from dataclasses import dataclass

from dns_node.config.typed_values import client_network, list_of, optional, setting, web_address


@dataclass(frozen=True, slots=True)
class AlarmsSection:
    """`alarms`: where nodes send their alarms."""

    webhook: str | None = setting(optional(web_address(may_have_login=True)), None)
    """Each node posts to this URL when an alarm begins or ends. Slack, Discord, ntfy, Gotify and
    Alertmanager get their own formats. Keys in the URL are stored encrypted."""
    ignored_networks: tuple[str, ...] = setting(list_of(client_network()), [])
    """The web page, STATUS and the log don't warn about refused clients in these connected private
    networks."""
