// When two changes of one record set can both be kept, and what the page says afterwards.
import assert from "node:assert/strict";
import { test } from "node:test";
import { combine } from "../src/drafts/conflicts";
import { type Content, EMPTY } from "../src/drafts/content";
import { type Event, INITIAL, pendingDrafts, type State, step } from "../src/drafts/machine";
import { isOutdatedByEdit, resultOf, withReach } from "../src/drafts/request";

const set = (...records: string[]): Content => ({ ...EMPTY, ttl: 300, records });
const at = (name: string, type: string) => ({ zone: "a.test.", name, type });
const play = (state: State, ...events: Event[]) => events.reduce(step, state);

test("both changes are kept exactly if they are independent, and then both take effect", () => {
  const states = ["absent", "served", "disabled"];
  const versions = states.flatMap((a) => states.flatMap((b) => states.map((c) => [a, b, c])));
  const contentOf = (list: string[]): Content => {
    const where = (state: string) => list.flatMap((each, n) => (each === state ? [`${n}`] : []));
    return { ...set(...where("served")), disabled: where("disabled") };
  };
  const check = (base: string[], theirs: string[], mine: string[]) => {
    const both = combine("A", contentOf(base), contentOf(theirs), contentOf(mine));
    const isShared = (was: string, n: number) =>
      theirs[n] !== was && mine[n] !== was && (was !== "absent" || theirs[n] !== mine[n]);
    const isSilenced =
      base.includes("served") && !(theirs.includes("served") && mine.includes("served"));
    assert.equal(!both, base.some(isShared) || isSilenced);
    if (!both) return;
    const wanted = contentOf(mine.map((is, n) => (is === base[n] ? `${theirs[n]}` : is)));
    assert.deepEqual(both.records.sort(), wanted.records);
    assert.deepEqual(both.disabled.sort(), wanted.disabled);
  };
  for (const base of versions) {
    for (const theirs of versions) for (const mine of versions) check(base, theirs, mine);
  }
});

test("two SPF records are never the result", () => {
  const [theirs, mine] = [set('"x"', '"v=spf1 a -all"'), set('"x"', '"v=spf1 mx -all"')];
  assert.equal(combine("TXT", set('"x"', '"v=spf1 -all"'), theirs, mine), undefined);
  assert.equal(combine("TXT", set('"x"'), theirs, mine), undefined);
  assert.equal(combine("TXT", set('"x"'), theirs, set('"x"', '"y"'))?.records.length, 3);
});

test("two new TTLs or comments cannot both be kept", () => {
  const [base, mine] = [set("1"), { ...set("1", "2"), ttl: 60, comment: "mine" }];
  assert.equal(combine("A", base, { ...base, ttl: 30 }, mine), undefined);
  assert.equal(combine("A", base, { ...base, comment: "theirs" }, mine), undefined);
});

const SOA = at("a.test.", "SOA");
const soa = (serial: number, refresh: number, retry: number) =>
  set(`ns.a.test. me.a.test. ${serial} ${refresh} ${retry} 9000 300`);
const soaConflict = (theirs: Content) =>
  play(
    INITIAL,
    { is: "edited", edits: [{ place: SOA, seen: soa(1, 10, 20), update: () => soa(1, 11, 20) }] },
    { is: "compared", place: SOA, theirs },
  );

test("an SOA record is merged by field, and an untouched serial follows the zone", () => {
  const after = (choice: "mine" | "both") =>
    pendingDrafts(step(soaConflict(soa(2, 10, 21)), { is: "resolved", place: SOA, choice }))[0];
  assert.deepEqual(after("both")?.after, soa(2, 11, 21));
  assert.deepEqual(after("mine")?.after, soa(2, 11, 20));
  assert.equal(combine("SOA", soa(1, 10, 20), soa(2, 12, 20), soa(1, 11, 20)), undefined);
});

test("a new serial alone is no conflict", () => {
  const [draft] = pendingDrafts(soaConflict(soa(2, 10, 20)));
  assert.deepEqual([draft?.theirs, draft?.after], [undefined, soa(2, 11, 20)]);
});

test("keeping a rename and a colleague's change moves their records to the new name", () => {
  const [www, web] = [at("www.a.test.", "A"), at("web.a.test.", "A")];
  const state = play(
    INITIAL,
    { is: "renamed", from: { place: www, seen: set("1") }, to: { place: web, seen: EMPTY } },
    { is: "compared", place: www, theirs: set("2") },
    { is: "resolved", place: www, choice: "both" },
  );
  const changes = pendingDrafts(state).map(({ before, after }) => [before.records, after.records]);
  assert.deepEqual(changes, [
    [["2"], []],
    [[], ["2"]],
  ]);
});

const REPLY = { revision: 7, changed: true, visible_on: ["0"] };

test("notes name their record set, and mention the serial only if it was changed", () => {
  const messages = [
    { code: "exists", severity: "note", text: "exists already", change: 1 },
    {
      code: "serial_ignored",
      severity: "note",
      text: "serial 1 is ignored: the zone has 5",
      change: 2,
    },
  ];
  const notesFor = (after: Content) =>
    resultOf({ ...REPLY, messages }, [
      { place: at("www.a.test.", "A"), before: EMPTY, after: set("1") },
      { place: SOA, before: soa(2, 10, 20), after },
    ]).notes;
  assert.deepEqual(notesFor(soa(2, 11, 20)), ["www.a.test. A: exists already"]);
  assert.equal(notesFor(soa(1, 10, 20))[1], "a.test. SOA: serial 1 is ignored: the zone has 5");
});

test("only good news gives way to an edit, and only to one that begins after it", () => {
  assert.ok(isOutdatedByEdit(resultOf(REPLY), false));
  assert.ok(!isOutdatedByEdit(resultOf(REPLY), true));
  assert.ok(!isOutdatedByEdit(resultOf({ ...REPLY, unreachable: ["1"] }), false));
  const messages = [{ code: "occluded", severity: "warning", text: "hidden", change: 0 }];
  assert.ok(!isOutdatedByEdit(resultOf({ ...REPLY, messages }), false));
});

test("the time of a result moves only when another node gets the change", () => {
  const shown = { ...resultOf({ ...REPLY, unreachable: ["1"] }), elapsedMs: 40 };
  assert.equal(withReach(shown, { visible_on: ["0"], unreachable: ["1"] }, 9000).elapsedMs, 40);
  assert.equal(withReach(shown, { visible_on: ["0", "1"] }, 9000).elapsedMs, 9000);
});
