// The first card of Home: pause blocking, or allow a site that was just blocked.
import { useEffect, useMemo, useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, ownRules, PAUSE_S, stateSentence } from "../blocking";
import { result } from "../drafts/results";
import type { Overview } from "../rules";
import { texts as blocking } from "../texts/blocking";
import { texts } from "../texts/home";
import { time } from "../times";
import { Problems, useAction } from "./loading";

const words = blocking.pause;

type Props = { all: Overview; onChanged: () => void; onAllow: () => void };

export function DailyJobs({ all, onChanged, onAllow }: Props) {
  const { problems, isBusy, run } = useAction();
  const { paused_until: until, pause_keeps_own_rules: keepsOwnRules } = all.everybody;
  const groups = [...all.views, ...all.devices];
  const isPartly = all.everybody.state === "on" && groups.some((each) => each.paused_until);
  const state = isPartly ? words.partly : stateSentence(all.everybody, all);
  const toggle = async () => {
    if (until) await changeBlocking("resume", undefined);
    else await changeBlocking("pause", { duration_s: PAUSE_S, ...ownRules({}, false) });
    // The notes repeat this card, and with many devices they would cover the figures.
    if (!result.value?.warnings.length) result.value = null;
    onChanged();
  };
  return (
    <section
      class={`card blocking-state daily-jobs ${until ? "paused" : ""}`}
      data-blocking={all.everybody.state}
    >
      <div>
        <p>
          <strong aria-live="polite">
            {until ? words.paused(time(Date.parse(until))) : state}
          </strong>{" "}
          {until && <TimeLeft until={until} now={all.now} />}
        </p>
        {until && keepsOwnRules && groups.length > 0 && <small>{words.keepsOwnRules}</small>}
      </div>
      {may("settings") && (
        <div class="tools">
          <button type="button" class="main" disabled={isBusy} onClick={() => run(toggle)}>
            {until ? words.resume : words.start}
          </button>
          {may("resolver") && (
            <button type="button" onClick={onAllow}>
              {texts.daily.allow}
            </button>
          )}
          <Problems of={problems} />
        </div>
      )}
    </section>
  );
}

/** Counts down from the node's time *now*, since the clock of this computer may differ. */
function TimeLeft({ until, now }: { until: string; now: string }) {
  const endMs = useMemo(() => Date.now() + Date.parse(until) - Date.parse(now), [until, now]);
  const [, redraw] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => redraw(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  // The node rounds *until* up and *now* down.
  const seconds = Math.max(0, Math.round((endMs - Date.now()) / 1000) - 1);
  return <span role="timer">{texts.daily.left(seconds)}</span>;
}
