// The notice about temporary changes that this node has accepted without a majority.
import { useEffect, useState } from "preact/hooks";
import { get, isStale, me, warned } from "../api";
import { alarms } from "../live";
import type { components } from "../openapi";
import { texts } from "../texts/local_changes";
import { withLocalTimes } from "../times";

type LocalChanges = components["schemas"]["LocalChanges"];
type Change = LocalChanges["changes"][number];

/** A parent gets no events. */
const RELOAD_MS = 3000;

export function LocalChangesNotice() {
  const [changes, setChanges] = useState<Change[]>([]);
  const subjects = alarms.value?.map(({ subject }) => subject).join();
  const account = me.value?.name;
  const mayChange = changes.length > 0 || isStale.value;
  useEffect(() => {
    if (!account) return setChanges([]);
    let isCurrent = true;
    const load = async () => {
      const found = await get<LocalChanges>("/v1/blocking/local-changes").catch(() => undefined);
      if (isCurrent && found) setChanges(found.changes);
    };
    void load();
    const timer = mayChange ? setInterval(() => document.hidden || load(), RELOAD_MS) : undefined;
    return () => {
      isCurrent = false;
      clearInterval(timer);
    };
  }, [account, mayChange, subjects, warned.value]);
  return (
    <>
      <List kind="waiting" changes={changes.filter(({ refusal }) => !refusal)} />
      <List kind="refused" changes={changes.filter(({ refusal }) => refusal)} />
    </>
  );
}

function List({ kind, changes }: { kind: "waiting" | "refused"; changes: Change[] }) {
  if (!changes.length) return null;
  return (
    <details class={`notice local-changes ${kind}`}>
      <summary>{texts[kind](changes.length)}</summary>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard has to scroll a long list */}
      <ul tabIndex={0}>
        {changes.map(({ at_ms, account, description, refusal }) => (
          <li key={at_ms}>
            {withLocalTimes(description.join("; "))} ({account}) {refusal}
          </li>
        ))}
      </ul>
    </details>
  );
}
