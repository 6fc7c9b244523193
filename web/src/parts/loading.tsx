// Data from the node for one screen: loading, problems, contents.
import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useState } from "preact/hooks";
import { ApiError, sentence, type Problem } from "../api";
import { beginVisit, isDue, isHeld, REFRESH_MS, type Following } from "../following";
import { isConnected } from "../live";
import { t } from "../texts";
import { readable } from "../wording";

export type Loaded<T> = { value?: T; problems: Problem[]; reload: () => void };

export function problemsOf(error: unknown): Problem[] {
  if (error instanceof ApiError) return error.problems;
  console.error(error);
  return [{ detail: String(error) }];
}

const LOOK_MS = 250;

/** Load once, and again when one of *inputs* changes, `reload` is called, or what it is *following* may have changed. */
export function useLoad<T>(load: () => Promise<T>, inputs: unknown[], following?: Following): Loaded<T> {
  const [found, setFound] = useState<{ value?: T; problems: Problem[] }>({ problems: [] });
  const [turn, setTurn] = useState(0);
  useEffect(() => {
    let isCurrent = true;
    let last = beginVisit();
    const visit = async (isUnasked: boolean) => {
      const own = (last = beginVisit());
      const news = await load().then(
        (value) => ({ value, problems: [] }),
        (error) => ({ problems: problemsOf(error) }),
      );
      own.endMs = performance.now();
      if (isUnasked && isHeld(following)) own.newsCount = -1;
      else if (isCurrent) setFound((before) => ({ ...before, ...news }));
    };
    void visit(false);
    const timer = following && setInterval(() => isDue(following, last) && visit(true), LOOK_MS);
    return () => {
      isCurrent = false;
      clearInterval(timer);
    };
  }, [...inputs, turn]);
  const reload = useCallback(() => setTurn((number) => number + 1), []);
  useReturn(reload, found.problems.length > 0);
  return { ...found, reload };
}

/** If *isWanted*, call *reload* a few seconds after each load, while the tab is in sight. Each load
 * ends with a new list of *problems*, so a slow one is never cut short. */
export function useRefresh(isWanted: boolean, { reload, problems }: Loaded<unknown>): void {
  useEffect(() => {
    if (!isWanted) return;
    const timer = setInterval(() => {
      if (document.hidden) return;
      clearInterval(timer);
      reload();
    }, REFRESH_MS);
    return () => clearInterval(timer);
  }, [isWanted, problems]);
}

/** Load what has failed again, once there is a connection to the node. */
export function useReturn(reload: () => void, hasFailed: boolean): void {
  useEffect(() => {
    if (isConnected.value && hasFailed) reload();
  }, [isConnected.value]);
}

/** Return `run`, which carries out what a button does, and the problems of the last time. */
export function useAction() {
  const [problems, setProblems] = useState<Problem[]>([]);
  const [isBusy, setBusy] = useState(false);
  const run = async (action: () => Promise<unknown>) => {
    setBusy(true);
    try {
      await action();
      setProblems([]);
    } catch (error) {
      setProblems(problemsOf(error));
    } finally {
      setBusy(false);
    }
  };
  return { problems, isBusy, run };
}

export function Problems(props: { of: Problem[] }) {
  if (!props.of.length) return null;
  return (
    <div class="problems" role="alert">
      {props.of.map((problem) => (
        <p key={sentence(problem) + problem.pointer}>{readable(sentence(problem))}</p>
      ))}
    </div>
  );
}

/** Stands where a list would be. The first sentence says what is missing, the others what to do next. */
export function Empty({ children }: { children: string }) {
  const [missing, ...next] = children.split(/(?<=\.) /);
  return (
    <p class="empty">
      <b>{missing}</b> {next.join(" ")}
    </p>
  );
}

export function Contents<T>(props: { of: Loaded<T>; children: (value: T) => ComponentChildren }) {
  const { value, problems } = props.of;
  return (
    <>
      <Problems of={problems} />
      {value !== undefined ? props.children(value) : !problems.length && <p class="dim">{t.loading}</p>}
    </>
  );
}
