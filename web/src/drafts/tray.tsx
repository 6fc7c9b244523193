// The tray at the foot of every screen: pending changes, and the result of publishing them.
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { Problems } from "../parts/loading";
import { isConfirmed } from "../parts/question";
import { parameters, route } from "../route";
import { texts } from "../texts/drafts";
import { readable } from "../wording";
import { keyOf } from "./content";
import { Conflict, Difference, titleOf } from "./difference";
import type { Input } from "./machine";
import { isPublishing, publish, type Refusal, refusals } from "./publishing";
import { result } from "./results";
import { discard, discardInput, dispatch, drafts, inputs, isSaved, state } from "./store";

const LISTED_MAX = 500;

export function Tray() {
  return (
    <>
      <ResultBar />
      <Pending />
    </>
  );
}

/** Return whether the user is typing `input` on this screen, so that it needs no reminder. */
function isOnScreen({ href, place, problem }: Input): boolean {
  void [route.value, parameters.value]; // Draw again when the address changes.
  return !place && !problem && href === location.hash;
}

function Pending() {
  const isOpen = useSignal(false);
  const { attempt, note } = state.value;
  const isInDoubt = Boolean(attempt && !attempt.isActive);
  const hasConflicts = drafts.value.some(({ theirs }) => theirs);
  const title = texts.title(drafts.value.length, inputs.value.length);

  const send = async (isForced = false) => {
    isOpen.value =
      !(await publish(isForced)) && (drafts.value.length > 0 || inputs.value.length > 0);
  };
  const discardAll = async () => {
    const lines = [texts.discardHelp(title), ...(isInDoubt ? [texts.discardInDoubt] : [])];
    const isLittle = drafts.value.length === 1 && !inputs.value.length && !isInDoubt;
    const question = { title: texts.discardAll, lines, yes: texts.discardAll };
    if (isLittle || (await isConfirmed(question))) dispatch({ is: "all discarded" });
  };

  if (
    !drafts.value.length &&
    inputs.value.every(isOnScreen) &&
    (isSaved.value || !inputs.value.length)
  ) {
    // Ctrl+Enter clicks this button, also while the first entry is still being typed or read.
    if (!inputs.value.length) return null;
    return <button type="button" id="publish" hidden onClick={() => send()} />;
  }
  const isExpanded = isOpen.value || hasConflicts;
  return (
    <section class="tray" aria-label={title}>
      {isInDoubt && <Problems of={[{ detail: texts.inDoubt }]} />}
      {!isSaved.value && <Problems of={[{ detail: texts.notSaved }]} />}
      {refusals.value.length > 0 && (
        <div class="refusals">
          {refusals.value.map((each) => (
            <Refused key={each.problem.detail + each.problem.pointer} {...each} />
          ))}
          {refusals.value.some(({ problem }) => problem.pointer === "/force") && (
            <button type="button" onClick={() => send(true)}>
              {texts.force}
            </button>
          )}
        </div>
      )}
      {isExpanded && <Details />}
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void send();
        }}
      >
        <button
          type="button"
          class="quiet"
          aria-expanded={isExpanded}
          onClick={() => {
            isOpen.value = !isOpen.value;
          }}
        >
          {isExpanded ? "▾" : "▸"} {title}
        </button>
        <input
          aria-label={texts.note}
          placeholder={texts.note}
          value={note}
          onInput={(event) => dispatch({ is: "noted", note: event.currentTarget.value })}
        />
        <button type="button" class="quiet" disabled={isPublishing.value} onClick={discardAll}>
          {texts.discardAll}
        </button>
        <button
          type="submit"
          id="publish"
          class="main"
          disabled={isPublishing.value || hasConflicts}
          title="Ctrl+Enter"
        >
          {isPublishing.value ? texts.publishing : texts.publish}
        </button>
      </form>
    </section>
  );
}

/** Lists the conflicts if there are any, and otherwise everything that is not published. */
function Details() {
  const conflicts = drafts.value.filter(({ theirs }) => theirs);
  const listed = conflicts.length ? conflicts : drafts.value;
  const Item = conflicts.length ? Conflict : Difference;
  return (
    <div class="difference">
      {conflicts.length > 0 && <p role="alert">{texts.conflict}</p>}
      {!conflicts.length && inputs.value.map((input) => <Unfinished key={input.id} {...input} />)}
      {listed.slice(0, LISTED_MAX).map((draft) => (
        <Item key={keyOf(draft.place)} draft={draft} />
      ))}
      {listed.length > LISTED_MAX && <p class="dim">{texts.more(listed.length - LISTED_MAX)}</p>}
    </div>
  );
}

function Refused({ problem, place }: Refusal) {
  if (!place) return <Problems of={[problem]} />;
  return (
    <div class="refusal">
      <Problems of={[{ ...problem, where: titleOf(place) }]} />
      <button type="button" onClick={() => discard(place)}>
        {texts.discardOne}
      </button>
    </div>
  );
}

function Unfinished({ id, label, text, href, place, problem, hint }: Input) {
  return (
    <div class="change unfinished">
      <b>{label}</b>{" "}
      <a href={href} aria-label={`${texts.open}: ${label}`}>
        {texts.open}
      </a>
      <button
        type="button"
        class="quiet"
        aria-label={`${texts.discardInput}: ${label}`}
        onClick={() => discardInput(id)}
      >
        {texts.discardInput}
      </button>
      <code>{text}</code>
      {problem && <Problems of={[{ detail: problem }]} />}
      {!place && <p class="dim">{hint ?? texts.notAdded}</p>}
    </div>
  );
}

function ResultBar() {
  const done = result.value;
  const bar = useRef<HTMLElement>(null);
  // The Publish button had the focus, and is gone.
  useEffect(() => {
    if (document.activeElement === document.body) bar.current?.focus();
  }, [done?.revision]);
  if (!done) return null;

  const { revision, on, missing, warnings } = done;
  const total = on.length + missing.length;
  let summary = revision ? texts.published(revision) : "";
  if (!done.hasChanged) summary = texts.unchanged;
  else if (done.isLive) summary = texts.live(on.length, total, done.elapsedMs);
  else if (revision && on.length && !warnings.length)
    summary = texts.saved(on.length, total, revision);
  const leftOver = texts.title(drafts.value.length, inputs.value.length);
  const sentences = [
    summary,
    missing.length > 0 && texts.missing(missing),
    done.hasDisabled && texts.notAnswered,
    leftOver && texts.leftOver(leftOver),
  ];
  const tone = missing.length ? "warning" : warnings.length ? "caution" : "";
  return (
    <section class={`tray result ${tone}`} role="status" ref={bar} tabIndex={-1}>
      <div>
        <p>{sentences.filter(Boolean).join(" ")}</p>
        {[
          ...warnings.map(readable).map(texts.warning),
          ...done.notes.map(readable).map(texts.remark),
        ].map((line) => (
          <p key={line}>{line}</p>
        ))}
      </div>
      <button
        type="button"
        class="quiet"
        aria-label={texts.close}
        onClick={() => {
          result.value = null;
        }}
      >
        ✕
      </button>
    </section>
  );
}
