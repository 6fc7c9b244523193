// Replaces one value in many record sets that the search has found. The node reads the data.
import { useEffect, useState } from "preact/hooks";
import type { Problem } from "../api";
import { asPublished, contentOf, type Edit, edit, isSame, keyOf, merge, shown } from "../drafts";
import { replaceValues } from "../reading";
import { t } from "../texts";
import { planPools } from "./found_pools";
import type { Hit } from "./hit";
import { Problems, problemsOf, useAction } from "./loading";

type Plan = { edits: Edit[]; problems: Problem[]; warnings: Problem[] };

const TYPING_MS = 150;

/** Return the edits that put `to` in place of the value `from`, on top of pending changes. */
async function planReplacement(hits: Hit[], from: string, to: string): Promise<Plan> {
  const targets = hits.flatMap((hit) => {
    const { zone, view, name, type } = hit;
    const place = { zone, view, name, type };
    const before = shown(place, contentOf(hit));
    if (hit.members || before.state) return [];
    return [{ place, before, seen: asPublished(place, contentOf(hit)) }];
  });
  const sets = targets.flatMap(({ place: { zone, type }, before }) =>
    [before.records, before.disabled].map((records) => ({ zone, type, records })),
  );
  const { records, problems, warnings } = await replaceValues(sets, from, to);
  const edits = targets.flatMap(({ place, before, seen }, n): Edit[] => {
    const served = records[2 * n] ?? before.records;
    const disabled = (records[2 * n + 1] ?? before.disabled).filter((x) => !served.includes(x));
    const after = { ...before, records: served, disabled };
    if (isSame(before, after)) return [];
    return [{ place, seen, update: (now) => merge(before, now, after) }];
  });
  const pools = await planPools(hits, from, to);
  return {
    edits: [...edits, ...pools.edits],
    problems: distinct([...problems, ...pools.problems]),
    warnings: distinct([...warnings, ...pools.warnings]),
  };
}

/** The same fault of the new value is reported for each record set. */
function distinct(notes: Problem[]): Problem[] {
  return [...new Set(notes.map(({ detail }) => detail))].map((detail) => ({ detail }));
}

/** Return the plan for what is typed now; undefined until the node has answered. */
function usePlan(hits: Hit[], from: string, to: string): Plan | undefined {
  const [found, setFound] = useState<{ key: string; plan: Plan }>();
  const key = JSON.stringify([from, to, hits.map(keyOf)]);
  useEffect(() => {
    let isCurrent = true;
    const ask = async () => {
      const plan = await planReplacement(hits, from, to).catch(
        (error): Plan => ({ edits: [], problems: problemsOf(error), warnings: [] }),
      );
      if (isCurrent) setFound({ key, plan });
    };
    const timer = to ? setTimeout(ask, TYPING_MS) : undefined;
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [key]);
  return found?.key === key ? found.plan : undefined;
}

type Props = { hits: Hit[]; from: string; onDone: () => void };

export function ReplaceForm({ hits, from, onDone }: Props) {
  const [value, setValue] = useState("");
  const { problems, isBusy, run } = useAction();
  const to = value.trim();
  const plan = usePlan(hits, from, to);
  const isReady = (found: Plan) => found.edits.length > 0 && !found.problems.length;
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void run(async () => {
      const found = plan ?? (await planReplacement(hits, from, to));
      // Warnings that the user has not seen yet are shown first.
      if (!isReady(found) || (!plan && found.warnings.length)) return;
      edit(...found.edits);
      onDone();
    });
  };
  return (
    <>
      <form class="row-form" onSubmit={submit}>
        <label>
          {t.search.replace}
          <input
            name="value"
            value={value}
            required
            autocapitalize="none"
            onInput={(event) => setValue(event.currentTarget.value)}
          />
        </label>
        <button type="submit" class="main" disabled={isBusy || (plan && !isReady(plan))}>
          {t.search.apply}
        </button>
        {plan && !plan.problems.length && (
          <p role="status">{t.search.exactly(from, plan.edits.length, hits.length)}</p>
        )}
      </form>
      <Problems of={plan ? [...plan.problems, ...plan.warnings] : problems} />
    </>
  );
}
