// Property tests of the drafts: a user, a colleague and an unreliable network act at random.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  addRecords,
  type Content,
  isEmpty,
  keyOf,
  type Place,
  removeRecords,
  served,
  setDisabled,
  type Update,
} from "../src/drafts/content";
import {
  type Attempt,
  type Choice,
  type Event,
  INITIAL,
  type Input,
  keepingBoth,
  maySend,
  pendingDrafts,
  type State,
  step,
} from "../src/drafts/machine";
import { composeRequest, type Result, resultOf } from "../src/drafts/request";
import { FORBIDDEN, NodeModel, OCCLUDED, type Outcome } from "./node_model";

const RUNS = { seed: Number(process.env.SEED ?? 1), numRuns: Number(process.env.RUNS ?? 1000) };

const at = (name: string, view?: string): Place => ({
  zone: "a.test.",
  name,
  type: "A",
  ...(view && { view }),
});
const WWW = at("www.a.test.");
const NEW = at("new.a.test.");
const IN_VIEW = at("app.a.test.", "office");
const BELOW_VIEW = at("app.a.test.");
const PLACES = [WWW, NEW, at(OCCLUDED), IN_VIEW];

/** Return what a user would read on the screen, in a form that can be compared. */
function look(content: Content): string {
  if (content.state === "hidden") return "hidden";
  if (isEmpty(content)) return "nothing";
  const { state, ttl, records, disabled, comment } = content;
  return JSON.stringify([state, ttl, [...records].sort(), [...disabled].sort(), comment]);
}

/** Return the same for what a change is to achieve. A view inherits whatever the base zone has. */
const goal = (content: Content) => (content.state === "base" ? "nothing" : look(content));

/** What the user knows about a record set that they work on. Kept apart from the machine. */
type Work = { saw: Content; wants: Content };

/** A request on its way, and the user's knowledge when it was sent. */
type Parcel = { attempt: Attempt; work: Map<string, Work>; outcome?: Outcome };

/** One browser tab and one node. Each method is an action, and asserts the rules that apply. */
class World {
  state: State = INITIAL;
  node = new NodeModel();
  work = new Map<string, Work>();
  open = new Set<string>();
  typed = new Map<string, Input>();
  note = "";
  /** The list on the screen. It is behind until `refresh`. */
  loaded = new Map<string, Content>();
  /** The request for whose reply the page waits, and those that it has given up on. */
  awaited: Parcel | undefined;
  strays: Parcel[] = [];
  /** The user's knowledge at the first request of the present attempt. */
  sent: Map<string, Work> | undefined;
  requests = 0;

  constructor() {
    for (const place of [WWW, BELOW_VIEW]) {
      this.node.apply({ do: "replace", ...place, ttl: 300, records: ["192.0.2.1"] });
    }
    this.refresh();
  }

  dispatch(event: Event): void {
    const before = JSON.stringify(this.state);
    const next = step(this.state, event);
    assert.equal(JSON.stringify(this.state), before, "the machine is pure");
    this.state = next;
  }

  refresh(): void {
    for (const place of PLACES) this.loaded.set(keyOf(place), this.node.read(place));
  }

  seen(place: Place): { place: Place; seen: Content } {
    return { place, seen: this.loaded.get(keyOf(place)) as Content };
  }

  workAt(place: Place): Work {
    const { seen } = this.seen(place);
    return this.work.get(keyOf(place)) ?? { saw: seen, wants: seen };
  }

  want(place: Place, update: Update): void {
    const { saw, wants } = this.workAt(place);
    this.work.set(keyOf(place), { saw, wants: update(wants) });
  }

  openEditor(place: Place): void {
    this.want(place, (now) => now);
    this.open.add(keyOf(place));
    this.dispatch({ is: "opened", ...this.seen(place) });
  }

  closeEditor(place: Place): void {
    this.open.delete(keyOf(place));
    this.dispatch({ is: "closed", place });
  }

  edit(place: Place, update: Update): void {
    this.want(place, update);
    this.dispatch({ is: "edited", edits: [{ ...this.seen(place), update }] });
  }

  /** The places that a rename has tied together. */
  renamed = new Set<string>();

  rename(from: Place, to: Place): void {
    const [source, target] = [this.workAt(from).wants, this.workAt(to).wants];
    this.dispatch({ is: "renamed", from: this.seen(from), to: this.seen(to) });
    if (from === to || isEmpty(source)) return;
    const after = (place: Place) =>
      this.state.drafts[keyOf(place)]?.after ?? this.workAt(place).saw;
    const all = ({ records, disabled }: Content) => [...records, ...disabled];
    assert.ok(isEmpty(after(from)));
    assert.deepEqual(new Set(all(after(to))), new Set([...all(source), ...all(target)]));
    assert.ok(after(to).comment.includes(source.comment));
    assert.equal(after(to).ttl, isEmpty(target) ? source.ttl : target.ttl);
    for (const place of [from, to]) {
      const wants = after(place);
      this.want(place, () => wants);
      this.renamed.add(keyOf(place));
    }
  }

  /** Type into the editor of `place`, or else into the Text tab. */
  type(place: Place | undefined, text: string): void {
    if (place) this.openEditor(place);
    const input = { id: place ? keyOf(place) : "text", label: "", href: "", text, place };
    this.typed.set(input.id, input);
    this.unread.push(input);
    this.dispatch({ is: "typed", input });
  }

  /** Inputs that the node is reading. The replies come in any order. */
  unread: Input[] = [];

  read(index: number): void {
    const [input] = this.unread.splice(index % Math.max(1, this.unread.length), 1);
    if (!input) return;
    if (input.text === "typo") {
      this.dispatch({ is: "input refused", input, problem: "Not an address." });
      return;
    }
    const place = input.place ?? NEW;
    const update = addRecords([input.text], 300);
    if (this.typed.get(input.id)?.text === input.text) {
      this.typed.delete(input.id);
      this.want(place, update);
    }
    this.dispatch({ is: "input accepted", input, edits: [{ ...this.seen(place), update }] });
  }

  /** The user gives up their edits of one record set, but cannot recall what was sent. */
  giveUp(key: string): void {
    const work = this.work.get(key);
    if (work) this.work.set(key, { ...work, wants: this.sent?.get(key)?.wants ?? work.saw });
    this.typed.delete(key);
  }

  /** Return the keys that the tray shows as one rename with `place`. */
  partnersOf(place: Place): string[] {
    const number = this.state.drafts[keyOf(place)]?.rename;
    const keys = Object.keys(this.state.drafts).filter(
      (key) => number && this.state.drafts[key]?.rename === number,
    );
    for (const key of keys) assert.ok(this.renamed.has(key), "only renames are tied together");
    return [keyOf(place), ...keys];
  }

  discard(place: Place): void {
    for (const key of this.partnersOf(place)) this.giveUp(key);
    this.dispatch({ is: "discarded", place });
  }

  discardAll(): void {
    if (!this.awaited) this.sent = undefined;
    for (const key of this.work.keys()) this.giveUp(key);
    this.typed.clear();
    this.note = "";
    this.dispatch({ is: "all discarded" });
  }

  writeNote(note: string): void {
    this.note = note;
    this.dispatch({ is: "noted", note });
  }

  colleague(place: Place, update: Update): void {
    const { ttl, records, disabled, comment, state } = update(this.node.read(place));
    if (state)
      this.node.apply({ do: state === "hidden" ? "hide" : "remove", ...place, disabled: [] });
    else this.node.apply({ do: "replace", ...place, ttl: ttl ?? 300, records, disabled });
    if (!place.view) this.node.apply({ do: "comment", ...place, text: comment });
  }

  publish(): void {
    const mayGo = maySend(this.state);
    const earlier = this.state.attempt;
    this.dispatch({ is: "sent", key: `key ${++this.requests}`, isForced: false });
    const { attempt } = this.state;
    if (!mayGo || !attempt) return;
    if (this.sent) {
      assert.deepEqual([attempt.key, attempt.drafts], [earlier?.key, earlier?.drafts]);
    } else {
      assert.ok(![...this.typed.values()].some(({ place }) => place), "unread text blocks");
      const changed = [...this.work].filter(([, { saw, wants }]) => isChange(saw, wants));
      this.sent = new Map(changed);
    }
    this.awaited = { attempt, work: this.sent };
  }

  /** A request reaches the node. */
  deliver(parcel: Parcel | undefined): void {
    if (!parcel || parcel.outcome) return;
    const { attempt, work } = parcel;
    const isRepeated = this.node.knows(attempt.key);
    const before = PLACES.map((place) => this.node.read(place));
    const answers = PLACES.map((place) => this.node.answer(place));
    parcel.outcome = this.node.post(attempt.key, composeRequest(attempt.drafts));
    if (isRepeated) {
      if (parcel.outcome.status === 200)
        checkLive(resultOf(parcel.outcome.reply, attempt.drafts), false);
      return;
    }
    const isAsSeen = PLACES.every((place, n) => {
      const saw = work.get(keyOf(place))?.saw;
      return !saw || isStill(saw, before[n] as Content);
    });
    assert.equal(parcel.outcome.status !== 409, isAsSeen, "the precondition is what the user saw");
    if (parcel.outcome.status !== 200) return;
    let isAnswered = true;
    let hasEffect = false;
    for (const [n, place] of PLACES.entries()) {
      const [mine, old] = [work.get(keyOf(place)), before[n] as Content];
      const now = this.node.read(place);
      assert.equal(goal(now), goal(mine?.wants ?? old), "exactly what was entered is published");
      if (!mine) continue;
      const answer = this.node.answer(place);
      const entered = [...served(mine.wants), ...mine.wants.disabled];
      const fresh = entered.filter(
        (record) => !mine.saw.disabled.includes(record) || mine.wants.records.includes(record),
      );
      const isTouched = look({ ...mine.wants, comment: "" }) !== look({ ...mine.saw, comment: "" });
      if (isTouched && mine.wants.state !== "base")
        isAnswered &&= fresh.every((record) => answer.includes(record));
      hasEffect ||=
        place.name === OCCLUDED ||
        Boolean(place.view) ||
        now.ttl !== old.ttl ||
        `${answer}` !== `${answers[n]}`;
    }
    checkLive(resultOf(parcel.outcome.reply, attempt.drafts), isAnswered && hasEffect);
  }

  /** The reply reaches the page, which reacts as publishing.ts does. */
  reply(): void {
    const parcel = this.awaited;
    this.deliver(parcel);
    if (!parcel?.outcome) return;
    this.awaited = this.sent = undefined;
    if (parcel.outcome.status === 200) {
      for (const [key, { wants }] of parcel.work) {
        this.work.set(key, { saw: wants, wants: this.work.get(key)?.wants ?? wants });
        this.loaded.set(key, wants);
      }
      if (this.note === parcel.attempt.note) this.note = "";
      this.dispatch({ is: "succeeded" });
      return;
    }
    this.dispatch({ is: "failed", status: parcel.outcome.status });
    if (parcel.outcome.status !== 409) return;
    for (const { place } of parcel.attempt.drafts) {
      const [theirs, work] = [this.node.read(place), this.work.get(keyOf(place))];
      this.dispatch({ is: "compared", place, theirs });
      if (!work) continue;
      const isHarmless = [work.saw, work.wants].some((each) => look(each) === look(theirs));
      if (isHarmless) this.work.set(keyOf(place), { ...work, saw: theirs });
      else if (isChange(work.saw, work.wants)) {
        assert.deepEqual(this.state.drafts[keyOf(place)]?.theirs, theirs, "conflicts are shown");
      }
    }
  }

  /** The connection breaks. The request may have arrived, or may still arrive. */
  loseReply(status: number): void {
    if (!this.awaited) return;
    this.strays.push(this.awaited);
    this.awaited = undefined;
    this.dispatch({ is: "failed", status });
  }

  /** The session has ended, so the node turns the request away unread. */
  loseSession(): void {
    if (!this.awaited || this.awaited.outcome) return;
    const { key } = this.awaited.attempt;
    if (!this.strays.some(({ attempt }) => attempt.key === key)) this.sent = undefined;
    this.awaited = undefined;
    this.dispatch({ is: "failed", status: 401 });
  }

  reload(): void {
    if (this.awaited) this.strays.push(this.awaited);
    this.awaited = undefined;
    this.open.clear();
    this.unread = [...this.typed.values()];
    this.state = JSON.parse(JSON.stringify(this.state));
    this.dispatch({ is: "reloaded" });
    this.refresh();
  }

  resolve(choice: Choice): void {
    const draft = pendingDrafts(this.state).find(({ theirs }) => theirs);
    if (!draft?.theirs) return;
    const { place, theirs } = draft;
    const { saw, wants: mine } = this.workAt(place);
    const kept = choice === "both" ? keepingBoth(this.state, draft) : [];
    if (choice === "theirs") for (const key of this.partnersOf(place)) this.giveUp(key);
    this.dispatch({ is: "resolved", place, choice });
    const both = this.state.drafts[keyOf(place)]?.after ?? theirs;
    if (choice === "both") {
      const [source, target] = kept;
      if (!source) return;
      if (target) this.want(target.place, () => target.after);
      else checkBothAreKept(saw, [mine, theirs], both);
    }
    this.work.set(keyOf(place), { saw: theirs, wants: { mine, theirs, both }[choice] });
  }

  /** After every action, the page shows everything that was entered, and nothing else. */
  checkNothingIsLost(): void {
    for (const [key, { saw, wants }] of this.work) {
      const isInUse = this.open.has(key) || this.typed.has(key) || this.sent?.has(key);
      if (!isInUse && !isChange(saw, wants)) this.work.delete(key);
    }
    const shown = Object.entries(this.state.drafts).map(([key, { after }]) => [key, look(after)]);
    const entered = [...this.work].map(([key, { wants }]) => [key, look(wants)]);
    assert.deepEqual(shown.sort(), entered.sort(), "edits are kept");
    const texts = (inputs: Input[]) => inputs.map(({ id, text }) => [id, text]).sort();
    assert.deepEqual(texts(Object.values(this.state.inputs)), texts([...this.typed.values()]));
    assert.equal(this.state.note, this.note);
    const pending = pendingDrafts(this.state).map(({ place }) => keyOf(place));
    for (const [key, { saw, wants }] of this.work) {
      const isPending = isChange(saw, wants) || Boolean(this.sent?.has(key));
      assert.equal(pending.includes(key), isPending, "only what was sent counts as published");
    }
  }
}

function isChange(saw: Content, wants: Content): boolean {
  return saw.state && saw.state === wants.state ? false : look(saw) !== look(wants);
}

/** Return whether the node still has what the user saw. Where that was nothing, a view may have
 * come to inherit or hide records: a change overwrites none of them. */
function isStill(saw: Content, now: Content): boolean {
  if (served(saw).length || saw.disabled.length) return look(saw) === look(now);
  return isEmpty(now) || Boolean(now.state);
}

function checkBothAreKept(saw: Content, sides: Content[], both: Content): void {
  const stateOf = (content: Content, record: string) =>
    served(content).includes(record) ? "served" : content.disabled.includes(record) && "disabled";
  for (const side of sides) {
    assert.ok(served(side).length || !served(saw).length, "nobody has turned the whole set off");
  }
  for (const record of [saw, ...sides].flatMap((each) => [...served(each), ...each.disabled])) {
    const was = stateOf(saw, record);
    const changes = sides.map((side) => stateOf(side, record)).filter((is) => is !== was);
    assert.ok(!was || changes.length < 2, "the changes are independent");
    for (const is of changes) assert.equal(stateOf(both, record), is, "both changes take effect");
  }
}

function checkLive({ isLive }: Result, mayBeLive: boolean): void {
  assert.ok(!isLive || mayBeLive, "“Live” is said only of what DNS answers");
}

type Action = [name: string, run: (world: World) => void];

const address = fc.constantFrom("192.0.2.1", "192.0.2.2", "192.0.2.3");
const place = fc.constantFrom(...PLACES);
const basePlace = fc.constantFrom(WWW, NEW);

type NamedUpdate = [name: string, update: Update];
const whereServed =
  (update: Update): Update =>
  (now) =>
    served(now).length ? update(now) : now;
const setTtl = (ttl: number) => whereServed((now) => ({ ...now, ttl, state: undefined }));
const disable =
  (record: string, isDisabled: boolean): Update =>
  (now) =>
    (isDisabled ? served(now) : now.disabled).includes(record)
      ? setDisabled([record], isDisabled)(now)
      : now;
const recordUpdate = fc.oneof(
  address.map((each): NamedUpdate => [`add ${each}`, addRecords([each], 300)]),
  address.map((each): NamedUpdate => [`remove ${each}`, removeRecords([each])]),
  address.map((each): NamedUpdate => [`disable ${each}`, disable(each, true)]),
  address.map((each): NamedUpdate => [`enable ${each}`, disable(each, false)]),
  fc.constantFrom(60, 300).map((ttl): NamedUpdate => [`TTL ${ttl}`, setTtl(ttl)]),
);
const commentUpdate = fc
  .constantFrom("", "ours", "old")
  .map(
    (comment): NamedUpdate => [`comment ${comment}`, whereServed((now) => ({ ...now, comment }))],
  );
const viewUpdate = fc.constantFrom<NamedUpdate>(
  ["hide", (now) => ({ ...now, disabled: [], state: "hidden" })],
  ["inherit", () => ({ ttl: null, records: [], disabled: [], comment: "" })],
);
const placedUpdate = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(place, recordUpdate) },
  { weight: 1, arbitrary: fc.tuple(basePlace, commentUpdate) },
  { weight: 1, arbitrary: fc.tuple(fc.constant(IN_VIEW), viewUpdate) },
);

/** Return an arbitrary action that calls `run` with generated values. */
function action<T>(name: string, values: fc.Arbitrary<T>, run: (world: World, value: T) => void) {
  return values.map((value): Action => [`${name} ${JSON.stringify(value)}`, (w) => run(w, value)]);
}

const plain = (name: string, run: (world: World) => void) => fc.constant<Action>([name, run]);
const often = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

const ownActions = [
  often(
    8,
    action("edit", placedUpdate, (w, [where, [, update]]) => w.edit(where, update)),
  ),
  often(
    6,
    plain("publish", (w) => w.publish()),
  ),
  often(
    4,
    plain("reply", (w) => w.reply()),
  ),
  often(
    2,
    plain("deliver", (w) => w.deliver(w.awaited)),
  ),
  often(
    3,
    action("read", fc.nat(3), (w, index) => w.read(index)),
  ),
  action(
    "type",
    fc.tuple(
      fc.option(place, { nil: undefined, freq: 2 }),
      fc.oneof(address, fc.constantFrom("typo", FORBIDDEN)),
    ),
    (w, [where, text]) => w.type(where, text),
  ),
  action("open", place, (w, where) => w.openEditor(where)),
  action("close", place, (w, where) => w.closeEditor(where)),
  action("rename", fc.tuple(basePlace, basePlace), (w, [from, to]) => w.rename(from, to)),
  action("discard", place, (w, where) => w.discard(where)),
  action("note", fc.constantFrom("one", "two"), (w, note) => w.writeNote(note)),
  action("lose reply", fc.constantFrom(0, 500, 503), (w, status) => w.loseReply(status)),
  plain("lose session", (w) => w.loseSession()),
  plain("reload", (w) => w.reload()),
  plain("refresh", (w) => w.refresh()),
];

const allActions = [
  ...ownActions,
  often(
    3,
    action("colleague", placedUpdate, (w, [where, [, update]]) => w.colleague(where, update)),
  ),
  action("colleague in base", recordUpdate, (w, [, update]) => w.colleague(BELOW_VIEW, update)),
  often(
    2,
    action("resolve", fc.constantFrom<Choice>("mine", "theirs", "both"), (w, choice) =>
      w.resolve(choice),
    ),
  ),
  action("deliver late", fc.nat(3), (w, index) => w.deliver(w.strays.at(-1 - index))),
  plain("discard all", (w) => w.discardAll()),
];

function play(actions: Action[]): World {
  const world = new World();
  for (const [, run] of actions) {
    run(world);
    world.checkNothingIsLost();
  }
  return world;
}

const sequences = (actions: typeof allActions) =>
  fc.array(fc.oneof(...actions), { maxLength: 50, size: "max" });

test("the rules hold after any sequence of actions", () => {
  fc.assert(
    fc.property(sequences(allActions), (actions) => void play(actions)),
    RUNS,
  );
});

test("whatever has happened, publishing again gets every edit to the node", () => {
  fc.assert(
    fc.property(sequences(allActions), (actions) => {
      const world = play(actions);
      const settle = () => {
        world.reply();
        world.checkNothingIsLost();
      };
      settle();
      for (const id of world.typed.keys()) world.dispatch({ is: "input discarded", id });
      world.typed.clear();
      world.checkNothingIsLost();
      // One round each for an attempt in doubt, for finding conflicts, and for publishing.
      for (let round = 0; round < 3; round++) {
        for (const where of PLACES) {
          if (
            world.workAt(where).wants.records.includes(FORBIDDEN) ||
            world.workAt(where).wants.disabled.includes(FORBIDDEN)
          ) {
            world.edit(where, removeRecords([FORBIDDEN]));
          }
          world.resolve("mine");
          world.checkNothingIsLost();
        }
        world.publish();
        settle();
      }
      assert.deepEqual(pendingDrafts(world.state), []);
    }),
    { ...RUNS, numRuns: Math.ceil(RUNS.numRuns / 3) },
  );
});

test("a published address is live", () => {
  const world = new World();
  world.edit(WWW, addRecords(["192.0.2.2"]));
  const drafts = pendingDrafts(world.state);
  const outcome = world.node.post("key", composeRequest(drafts));
  assert.ok(outcome.status === 200 && resultOf(outcome.reply, drafts).isLive);
});

test("undoing either half of a rename undoes both", () => {
  for (const half of [WWW, NEW]) {
    const world = new World();
    world.rename(WWW, NEW);
    world.dispatch({ is: "discarded", place: half });
    assert.deepEqual(pendingDrafts(world.state), []);
  }
});

test("keeping a colleague's records at the new name of a rename keeps the old name too", () => {
  const world = new World();
  world.rename(WWW, NEW);
  world.colleague(NEW, addRecords(["192.0.2.3"]));
  world.publish();
  world.reply();
  world.resolve("theirs");
  assert.deepEqual(pendingDrafts(world.state), []);
});

test("a change without drafts is live only if the node says that answers have changed", () => {
  const reply = { revision: 7, changed: true, visible_on: ["0"] };
  assert.ok(resultOf({ ...reply, answers_changed: true }).isLive);
  assert.ok(!resultOf({ ...reply, answers_changed: false }).isLive);
});
