"""The `alarms` section: where alarms are sent."""

from dataclasses import dataclass

from dns_node.config.typed_values import client_network, list_of, optional, setting, web_address


@dataclass(frozen=True, slots=True)
class AlarmsSection:
    """`alarms`: where nodes send their alarms."""

    webhook: str | None = setting(
        optional(web_address(login_since=17)),
        "The URL to which each node sends a POST request when an alarm begins or ends. Slack, "
        "Discord, ntfy, Gotify and Alertmanager get their own formats. Accounts that may read the "
        "settings can see the URL.",
        None,
        is_live=True,
    )
    ignored_networks: tuple[str, ...] = setting(
        list_of(client_network()),
        "Connected private networks whose clients are refused on purpose, so that the web page, "
        "STATUS and the log don't warn about them.",
        [],
        is_live=True,
        since=9,
    )
