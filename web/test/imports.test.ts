// No module of the page imports itself through others, not even for a type. The linter can't check
// that, because it skips some files.
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

const files = globSync("src/**/*.{ts,tsx}");

function importsOf(file: string): string[] {
  const found = readFileSync(file, "utf8").matchAll(/\b(?:from|import)[ (]"(\.[^"]*)"/g);
  return [...found]
    .flatMap(([, path = ""]) =>
      [".ts", ".tsx", "/index.ts"].map((end) => join(dirname(file), path + end)),
    )
    .filter((each) => files.includes(each));
}

test("the imports form no circle", () => {
  const checked = new Set<string>();
  const visit = (file: string, path: string[]) => {
    if (path.includes(file)) assert.fail([...path.slice(path.indexOf(file)), file].join(" → "));
    if (checked.has(file)) return;
    for (const each of importsOf(file)) visit(each, [...path, file]);
    checked.add(file);
  };
  assert.ok(importsOf("src/main.tsx").length);
  for (const file of files) visit(file, []);
});
