"""What is sent follows from what the client accepts."""

import pytest

from dns_node.service.actions.content_negotiation import prefers_gzip, prefers_openmetrics

TELEGRAF = (
    "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited;"
    "q=0.7,text/plain;version=0.0.4;q=0.3"
)
PROMETHEUS = (
    "application/openmetrics-text;version=1.0.0;q=0.5,"
    "application/openmetrics-text;version=0.0.1;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2"
)


@pytest.mark.parametrize(
    ("header", "is_compressed"),
    [
        ("", False),
        ("identity", False),
        ("gzip, deflate, br, zstd", True),
        ("GZIP;q=1.0", True),
        ("gzip;q=0", False),
        ("gzip;q=0.5, identity", False),
        ("*", True),
        ("*, gzip;q=0", False),
        ("br;q=x, ;;", False),
    ],
)
def test_rfc9110_12_5_3_the_page_is_compressed_for_those_who_prefer_that(header, is_compressed):
    assert prefers_gzip(header) == is_compressed


@pytest.mark.parametrize(
    ("header", "is_openmetrics"),
    [
        ("", False),
        ("*/*", False),
        (TELEGRAF, False),
        (PROMETHEUS, True),
        ("application/openmetrics-text", True),
        ("application/openmetrics-text;q=0.1, text/plain", False),
    ],
)
def test_metrics_are_openmetrics_only_for_those_who_ask(header, is_openmetrics):
    assert prefers_openmetrics(header) == is_openmetrics
