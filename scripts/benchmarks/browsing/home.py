"""The set-up `home`: the clients are devices in a LAN, and all features for families are on."""

import ipaddress
import json
import subprocess
import time
from pathlib import Path
from typing import Any

from scripts.benchmarks.browsing.clients import VIEWS
from scripts.benchmarks.server import write_file

_LOCAL_NAMES = 200


def _macs(network: str) -> dict[str, str]:
    """Return the MAC address of each client in *network*."""
    return {str(each): f"02:00:{each.packed.hex(':')}" for each in ipaddress.ip_network(network)}


def add_neighbours() -> None:
    """Enter the clients into the neighbour table of an Ethernet interface."""
    lines = ["link add lan up type veth peer name hub", "link set hub up"]
    lines.append("address add 127.1.0.1/23 dev lan noprefixroute")
    for network in VIEWS.values():
        lines += [f"neighbour add {ip} lladdr {mac} dev lan" for ip, mac in _macs(network).items()]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


def add_features(config: dict[str, Any], directory: Path, clients: int) -> None:
    """Add the features to a node's *config* with views. Their rules match none of the traffic."""
    services = [{"id": each, "name": each, "rules": [f"||{each}.example^"]} for each in "abc"]
    source = write_file(directory / "services.json", json.dumps({"blocked_services": services}))
    config["access"] = {"recursion": ["connected"]}
    config["recursion"]["policy"] = {"services_url": f"file://{source}", "time_zone": "UTC"}
    config["recursion"]["reserve_upstreams"] = ["198.18.200.2"]
    config["local_names"] = [
        {"name": f"host{n}.lan", "value": f"192.168.1.{n}"} for n in range(_LOCAL_NAMES)
    ]
    config["devices"] = []
    for view in config["views"]:
        macs = [*_macs(view.pop("networks")[0]).values()][: clients - len(config["devices"])]
        devices = [{"name": f"device-{mac[-2:]}", "macs": [mac]} for mac in macs]
        config["devices"] += devices
        view["devices"] = [each["name"] for each in devices]
        view["schedule"] = [{"from": "00:00", "to": "23:59", "blocked_services": ["a"]}]
        view |= {"blocked_services": ["b"], "safe_search": True}


def add_device_rules(config: dict[str, Any]) -> None:
    """Give each device different rules of its own, with a bedtime that begins in a few hours."""
    hour = time.gmtime().tm_hour
    bedtime = {"from": f"{(hour + 4) % 24}:00", "to": f"{(hour + 12) % 24}:00", "block_all": True}
    config["device_rules"] = [
        {
            "device": device["name"],
            "blocked_names": [f"games{number}.example"],
            "allowed_names": [f"school{number}.example"],
            "blocked_services": ["c"],
            "schedule": [bedtime],
        }
        for number, device in enumerate(config["devices"])
    ]
