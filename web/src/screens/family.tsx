// The screen for the family: pause blocking. A parent can also allow sites and give extra time.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { get, may } from "../api";
import { changeBlocking, PAUSE_S, setName, undoRevision, withHosts } from "../blocking";
import { result } from "../drafts/results";
import type { components } from "../openapi";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { siteOf } from "../parts/recent_blocks";
import { t } from "../texts";
import { texts } from "../texts/family";
import { time, withLocalTimes } from "../times";

type Overview = components["schemas"]["FamilyOverview"];
type Block = components["schemas"]["RecentBlock"];
type Client = Overview["clients"][number];
type Props = { of: Overview; onChanged: () => void };
type Choice = { site: string; client: string };

/** A parent may not read the events about changes. */
const BLOCKED_MAX = 8;

const labelOf = ({ device, view }: Client) => device ?? view ?? "";
const keyOf = ({ device, view }: Client) => (device ? `device ${device}` : `view ${view}`);

export function Family() {
  const found = useLoad(() => get<Overview>("/v1/blocking/family"), [], "state");
  // An undo resets the form, whose confirmation may no longer be true.
  const [undos, setUndos] = useState(0);
  return (
    <section class="screen scroll parent">
      <header>
        <h1>{t.screens.family}</h1>
      </header>
      <Contents of={found}>
        {(overview) => (
          <>
            {may("exceptions") && <Bedtimes of={overview} onChanged={found.reload} />}
            <Pauses of={overview} onChanged={found.reload} />
            {may("exceptions") && <AllowSite key={undos} of={overview} onChanged={found.reload} />}
            <OwnChanges
              of={overview}
              onChanged={() => {
                setUndos(undos + 1);
                found.reload();
              }}
            />
          </>
        )}
      </Contents>
    </section>
  );
}

/** Return the cluster's time, which was *now* at the last load, and draw again every second. */
function useClusterTime(now: string): number {
  const offsetMs = useMemo(() => Date.parse(now) - Date.now(), [now]);
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return Date.now() + offsetMs;
}

function timeLeft(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}

function Pauses({ of: { everybody, clients, now }, onChanged }: Props) {
  const { problems, isBusy, run } = useAction();
  const [seconds, setSeconds] = useState(PAUSE_S);
  const nowMs = useClusterTime(now);
  const shown = [everybody, ...clients].filter((each) => each.may_pause);
  if (!shown.length) return null;
  const leftMs = ({ paused_until }: Client) => Date.parse(paused_until ?? "") - nowMs;
  const row = (client: Client) => {
    const [label, isPaused] = [labelOf(client) || texts.everybody, leftMs(client) > 0];
    const common = leftMs(everybody) > 0 ? texts.pausedForEverybody : texts.notPaused;
    const otherState = client.is_offline ? texts.offline : common;
    const action = isPaused ? texts.resume : texts.pause;
    const change = () =>
      isPaused
        ? changeBlocking("resume", undefined, client)
        : changeBlocking("pause", { duration_s: seconds }, client);
    return (
      <li key={keyOf(client)}>
        <div>
          <b>{label}</b>
          <p class="dim">{isPaused ? texts.paused(timeLeft(leftMs(client))) : otherState}</p>
        </div>
        <button
          type="button"
          disabled={isBusy}
          aria-label={`${action}: ${label}`}
          onClick={() => run(() => change().then(onChanged))}
        >
          {action}
        </button>
      </li>
    );
  };
  return (
    <section class="card">
      <h2>{texts.pauseTitle}</h2>
      <label>
        {texts.pauseLength}
        <select value={seconds} onChange={(event) => setSeconds(Number(event.currentTarget.value))}>
          {Object.entries(texts.pauseLengths).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </label>
      <Problems of={problems} />
      <ul>{shown.map(row)}</ul>
      <p class="dim">{may("exceptions") ? texts.pauseLifts : texts.pauseKeeps}</p>
    </section>
  );
}

function Bedtimes({ of: { clients }, onChanged }: Props) {
  const { problems, isBusy, run } = useAction();
  const shown = clients.filter((each) => each.bedtime_at);
  if (!shown.length) return null;
  return (
    <section class="card">
      <h2>{texts.bedtimes}</h2>
      <Problems of={problems} />
      <ul>
        {shown.map((client) => (
          <li key={keyOf(client)}>
            <div>
              <b>{labelOf(client)}</b>
              <p class="dim" aria-live="polite">
                {client.is_bedtime
                  ? texts.isBedtime
                  : texts.nextBedtime(time(Date.parse(client.bedtime_at ?? "")))}
              </p>
            </div>
            <button
              type="button"
              disabled={isBusy}
              aria-label={`${texts.moreTime}: ${labelOf(client)}`}
              onClick={() => run(() => changeBlocking("more-time", {}, client).then(onChanged))}
            >
              {texts.moreTime}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

function AllowSite({ of: overview, onChanged }: Props) {
  const { problems, isBusy, run } = useAction();
  const [choice, setChoice] = useState<Choice>({ site: "", client: "" });
  const [seconds, setSeconds] = useState(3600);
  const [allowed, setAllowed] = useState("");
  const [revision, setRevision] = useState(0);
  const undo = async () => {
    await undoRevision(revision);
    setAllowed("");
    onChanged();
  };
  const button = useRef<HTMLButtonElement>(null);
  const client = overview.clients.find((each) => keyOf(each) === choice.client);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const site = withHosts(choice.site);
    setAllowed("");
    void run(async () => {
      const made = await setName("allow", [site], seconds, client ?? {}, false);
      setRevision(made.changed ? made.revision : 0);
      // A warning says that some rule still blocks the site.
      if (!result.value?.warnings.length)
        setAllowed(texts.allowed(site, client && labelOf(client)));
      setChoice({ ...choice, site: "" });
      onChanged();
    });
  };
  const choose = (block: Block) => {
    const sender =
      overview.clients.find(
        ({ device }) => device && [block.device, block.address].includes(device),
      ) ?? overview.clients.find(({ view }) => view && view === block.view);
    setChoice({ site: siteOf(block), client: sender ? keyOf(sender) : "" });
    setAllowed("");
    button.current?.focus();
    button.current?.form?.scrollIntoView({ block: "center" });
  };
  return (
    <section class="card">
      <h2>{texts.allowTitle}</h2>
      <form class="row-form" onSubmit={submit}>
        <label>
          {texts.site}
          <input
            value={choice.site}
            placeholder="example.com"
            inputMode="url"
            autocapitalize="none"
            required
            onInput={(event) => setChoice({ ...choice, site: event.currentTarget.value })}
          />
        </label>
        <label>
          {texts.forWhom}
          <select
            value={choice.client}
            onChange={(event) => setChoice({ ...choice, client: event.currentTarget.value })}
          >
            <option value="">{texts.everybody}</option>
            {overview.clients.map((each) => (
              <option key={keyOf(each)} value={keyOf(each)}>
                {labelOf(each)}
              </option>
            ))}
          </select>
        </label>
        <label>
          {texts.duration}
          <select
            value={seconds}
            onChange={(event) => setSeconds(Number(event.currentTarget.value))}
          >
            {Object.entries(texts.durations).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </select>
        </label>
        <button ref={button} type="submit" class="main" disabled={isBusy}>
          {texts.allow}
        </button>
      </form>
      <Problems of={problems} />
      {allowed && (
        <div class="outcome">
          <p role="status">{allowed}</p>
          {revision > 0 && (
            <button type="button" disabled={isBusy} onClick={() => run(undo)}>
              {t.undo}
            </button>
          )}
        </div>
      )}
      {!client?.device && <p class="dim">{texts.keepsOwnRules}</p>}
      <h3>{texts.blocked}</h3>
      <Blocked onChoose={choose} />
    </section>
  );
}

function Blocked({ onChoose }: { onChoose: (block: Block) => void }) {
  const found = useLoad(async () => {
    const { blocks } = await get<{ blocks: Block[] }>("/v1/statistics/blocks");
    return blocks.filter((each) => siteOf(each).includes(".")).slice(0, BLOCKED_MAX);
  }, []);
  return (
    <>
      <Problems of={found.problems} />
      {found.value?.length === 0 && <p class="dim">{texts.noneBlocked}</p>}
      <ul>
        {found.value?.map((block) => (
          <li key={JSON.stringify(block)}>
            <div>
              {siteOf(block)}
              <p class="dim">{block.device ?? block.address}</p>
            </div>
            <button
              type="button"
              aria-label={`${texts.choose} ${siteOf(block)}`}
              onClick={() => onChoose(block)}
            >
              {texts.choose}
            </button>
          </li>
        ))}
      </ul>
      <button type="button" onClick={found.reload}>
        {texts.refresh}
      </button>
    </>
  );
}

function OwnChanges({ of: { changes }, onChanged }: Props) {
  const { problems, isBusy, run } = useAction();
  const undo = (revision: number) => run(() => undoRevision(revision).then(onChanged));
  if (!changes.length) return null;
  return (
    <section class="card">
      <h2>{texts.changes}</h2>
      <Problems of={problems} />
      <ul>
        {changes.map(({ revision, at_ms, description, undoable }) => (
          <li key={revision}>
            <div>
              {description.map((line) => (
                <p key={line}>{withLocalTimes(line)}</p>
              ))}
              <p class="dim">{time(at_ms)}</p>
            </div>
            {undoable && (
              <button type="button" disabled={isBusy} onClick={() => undo(revision)}>
                {t.undo}
              </button>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
