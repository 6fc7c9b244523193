"""A node checks the certificate of a DirectAdmin server that it asks for its domains."""

import pytest

from tests.end_to_end.test_panel_domains import (  # noqa: F401  (fixtures)
    alarms,
    hosting,
    lists,
    wait_looks,
    watch,
)
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.long


def test_a_certificate_that_is_not_valid_has_to_be_accepted(hosting, lists):  # noqa: F811
    panel = hosting.panel("da3", "da3.hoster.test")
    lists.use_tls(hosting.cluster.data_dir(0) / "https.pem")
    watch(hosting, panel, lists, "da3")
    eventually(lambda: "set verify_certificate to false" in alarms(hosting), 60, "an alarm")
    assert lists.looks == 0
    watch(hosting, panel, lists, "da3", verify_certificate=False)
    wait_looks(lists, 1)
    eventually(lambda: panel.hostname not in alarms(hosting), 60, "the end of the alarm")
