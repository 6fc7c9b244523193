"""Each receiver of alarms is recognized by its URL, and gets what its documentation asks for."""

import json
import re
from datetime import datetime

import pytest

from dns_node.features.alarms.receivers import Notice, compose, is_discord, receiver_of

HOSTILE = "<!channel> <@1> @everyone *a* _b_ [c](http://d) `e` & \\\n# f"


def body_for(receiver, text=HOSTILE, state="firing", now_ms=9000, skew_ms=0):
    return compose(receiver, Notice("disk", state, text, 9000, 1000), "0", "uuid", now_ms, skew_ms)[
        1
    ]


@pytest.mark.parametrize(
    ("url", "receiver"),
    [
        ("https://hooks.slack.com/services/T01/B02/abc", "slack"),
        ("https://hooks.slack.com/triggers/T01/2/abc", "json"),
        ("https://discord.com/api/webhooks/1/a-b_c", "discord"),
        ("https://chat.example/api/v10/webhooks/1/abc?thread_id=2", "discord"),
        ("https://discord.com/api/webhooks/1/abc/slack", "slack"),
        ("https://example.com/gotify/message?token=A.b", "gotify"),
        ("https://example.com/message", "json"),
        ("http://me:pw@[::1]:9093/prefix/api/v2/alerts", "alertmanager"),
        ("https://NTFY.sh/topic?auth=abc", "ntfy"),
        ("https://ntfy.sh/topic?template=yes&message={{.text}}", "json"),
        ("https://push.example/topic", "json"),
        ("https://push.example/topic#ntfy", "ntfy"),
        ("https://example.com/api/v2/alerts#json", "json"),
        ("https://example.com/hook#other", "json"),
    ],
)
def test_the_url_names_the_receiver(url, receiver):
    assert receiver_of(url) == receiver


def test_other_receivers_get_the_alarm_as_it_is():
    text = "<a> *b* _c_ me@example.com [::1] & \\\n"
    message = {"node": "0", "subject": "disk", "state": "firing", "text": text, "at_ms": 9000}
    assert body_for("json", text) == json.dumps(message).encode()


@pytest.mark.parametrize("receiver", ["json", "slack", "discord", "ntfy", "gotify", "alertmanager"])
def test_no_receiver_gets_a_mention_of_everybody_or_a_disguised_link(receiver):
    assert not re.search(rb"@everyone|\]\(", body_for(receiver))


def test_discord_gets_a_url_as_it_is():
    content = json.loads(body_for("discord", "a_b https://example.com/a_b?c_d *e*"))["content"]
    assert content.endswith(r"a\_b https://example.com/a_b?c_d \*e\*")


def test_discord_is_recognized_in_the_format_of_slack():
    assert is_discord("https://discord.com/api/webhooks/1/abc/slack")
    assert not is_discord("https://hooks.slack.com/services/T01/B02/abc")


def test_alertmanager_gets_times_by_its_own_clock_and_none_while_that_is_unknown():
    assert set(json.loads(body_for("alertmanager", skew_ms=None))[0]) == {"labels", "annotations"}
    (resolved,) = json.loads(body_for("alertmanager", state="resolved", skew_ms=3_600_000))
    times_s = [datetime.fromisoformat(resolved[key]).timestamp() for key in ("startsAt", "endsAt")]
    assert times_s == [3601, 3609]


def test_slack_gets_no_markup_and_no_mention():
    body = json.loads(body_for("slack"))
    assert body["mrkdwn"] is False and not re.search("[<>]|& |@everyone", body["text"])


def test_discord_gets_no_markup_and_no_mention():
    body = json.loads(body_for("discord"))
    assert body["allowed_mentions"] == {"parse": []}
    assert not re.search(r"[*_`<\[\n]", re.sub(r"\\.", "", body["content"]))


@pytest.mark.parametrize("character", ["a", "*", "ü", "\U0001f600", "\udcff"])
def test_long_texts_fit_the_limits(character):
    text = character * 5000
    assert 0 < len(json.loads(body_for("discord", text))["content"]) <= 2000
    assert 0 < len(json.loads(body_for("slack", text))["text"]) <= 4000
    assert 0 < len(body_for("ntfy", text).decode().encode()) < 4096
    assert json.loads(body_for("gotify", text))["message"]


def test_alertmanager_gets_the_same_labels_for_the_end_of_an_alarm():
    (firing,) = json.loads(body_for("alertmanager"))
    (resolved,) = json.loads(body_for("alertmanager", "well", "resolved"))
    assert firing["labels"] == resolved["labels"]
    ends_s = [datetime.fromisoformat(each["endsAt"]).timestamp() for each in (resolved, firing)]
    assert ends_s[0] == 9 < ends_s[1]


def test_an_alarm_that_has_waited_for_long_does_not_reach_alertmanager_expired():
    (firing,) = json.loads(body_for("alertmanager", now_ms=86_400_000))
    assert datetime.fromisoformat(firing["endsAt"]).timestamp() > 86_400
