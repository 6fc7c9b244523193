// Two edits of one object conflict only where they give one field different values.
import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeFields } from "../src/merging";

test("edits of different fields are both kept", () => {
  const found = mergeFields({ a: 1, b: 1 }, { a: 2, b: 1 }, { a: 1, b: 3 });
  assert.deepEqual(found, { merged: { a: 2, b: 3 }, conflicts: [] });
});

test("a field conflicts only if it gets two different values", () => {
  const found = mergeFields({ a: 1, b: 1 }, { a: 2, b: 2 }, { a: 2, b: 3 });
  assert.deepEqual(found, { merged: { a: 2, b: 2 }, conflicts: ["b"] });
});

test("removing a field is an edit", () => {
  assert.deepEqual(mergeFields<{ a?: number }>({ a: 1 }, {}, { a: 2 }).conflicts, ["a"]);
});

test("neither the order of keys nor a missing null is an edit", () => {
  const seen = { a: { x: 1, y: 2 }, b: null };
  const stored = { a: { x: 3 }, b: 3 };
  const found = mergeFields<object>(seen, { a: { y: 2, x: 1 } }, stored);
  assert.deepEqual(found, { merged: stored, conflicts: [] });
});
