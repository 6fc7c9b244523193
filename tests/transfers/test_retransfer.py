"""RETRANSFER works as soon as the zone is configured."""

import json

import pytest

from tests.driver.lone_node import COPY, Primary, on_lone_node

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


@on_lone_node
def test_the_first_secondary_zone_can_be_transferred_at_once(site):
    primary = Primary("203.0.113.11")
    entry = json.dumps({"zone": COPY, "primaries": [primary.address]})
    site.do(f"SETTINGS transfers.secondaries [{entry}]", f"RETRANSFER {COPY}")
    assert site.header(COPY).serial == primary.serial
