// Titles of lists and local times in the node's sentences.
import assert from "node:assert/strict";
import { test } from "node:test";
import { shortName, withTitles } from "../src/list_titles";
import { isLocalZone, nextTimeIn, time, withLocalTimes } from "../src/times";

test("a list without a title gets a short name, without its login or token", () => {
  for (const [list, name] of Object.entries({
    "https://me:***@www.lists.example:8443/v1/ads.txt?token=1": "ads (lists.example)",
    "https://raw.githubusercontent.com/anna/trackers/main/hosts": "trackers (anna)",
    "https://lists.example/": "lists.example",
    "file:///etc/games.txt": "games.txt",
    "games.rpz": "games.rpz",
  }))
    assert.equal(shortName(list), name);
});

test("only the addresses of lists are replaced, also of those that were removed", () => {
  const titles = new Map([["https://a.example/", "$& Ads"]]);
  const others = "; upstreams: https://a.example/dns-query";
  assert.equal(withTitles("rule of https://a.example/.", titles), "rule of $& Ads.");
  assert.equal(
    withTitles(`Block lists: removed https://b.example/x, https://c.example${others}`, titles),
    `Block lists: removed x (b.example), c.example${others}`,
  );
});

test("every form in which the node writes a time becomes local", () => {
  for (const written of [
    "2020-01-31T18:00:00Z",
    "2020-01-31T19:00+01:00",
    "2020-01-31 18:00 UTC",
    "2020-01-31 18:00:00 UTC",
    "31 Jan 2020 at 18:00 UTC",
  ])
    assert.equal(withLocalTimes(`until ${written}.`), `until ${time(Date.UTC(2020, 0, 31, 18))}.`);
  for (const text of ["Write it like 2020-01-31T18:00:00Z", "until 2020-13-45T18:00:00Z"])
    assert.equal(withLocalTimes(text), text);
});

test("the end of a bedtime follows daylight saving time in the zone of the schedule", () => {
  const end = nextTimeIn("Europe/Berlin", "07:00", Date.UTC(2020, 2, 28, 22));
  assert.equal(end, time(Date.UTC(2020, 2, 29, 5)).slice(-5));
  assert.equal(nextTimeIn("Unknown/Zone", "07:00", 0), undefined);
  assert.equal(isLocalZone("Unknown/Zone"), false);
});
