// What is blocked, for all clients or for one view: #/blocking, or #/blocking/VIEW.
import { useEffect } from "preact/hooks";
import { ask, get, may } from "../api";
import { changeBlocking, type Group, type KnownList, type Overview } from "../blocking";
import { changes } from "../live";
import { BlockLists } from "../parts/block_lists";
import { BlockedNames } from "../parts/blocked_names";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { time } from "../parts/revision";
import { Schedule } from "../parts/schedule";
import { link, route } from "../route";
import { t } from "../texts";
import { texts } from "../texts/blocking";

const PAUSE_S = 300;
/** Timers overflow after some weeks, and stand still while a computer sleeps. */
const WAIT_MS_MAX = 60_000;

type Props = { of: Group; all: Overview; onChanged: () => void };

export function Blocking() {
  const revision = changes.value.find(({ text }) => text.some(isOfSetting))?.revision;
  const found = useLoad(() => get<Overview>("/v1/blocking"), [revision]);
  const known = useLoad(() => get<{ lists: KnownList[] }>("/v1/blocking/catalog"), []);
  const all = found.value;
  useEffect(() => {
    if (!all?.changes_at) return;
    // The node's clock decides, which may differ from that of this computer.
    const waitMs = Date.parse(all.changes_at) - Date.parse(all.now);
    const timer = setTimeout(found.reload, Math.min(Math.max(waitMs, 500), WAIT_MS_MAX));
    return () => clearTimeout(timer);
  }, [all]);
  const view = route.value[1] ?? null;
  const catalog = known.value?.lists ?? [];
  return (
    <section class="screen scroll blocking">
      <header>
        <h1>{t.screens.blocking}</h1>
        {all?.views.length ? <Tabs groups={[all.everybody, ...all.views]} view={view} /> : null}
      </header>
      <Contents of={found}>
        {(all) => {
          const group = view ? all.views.find((each) => each.view === view) : all.everybody;
          if (!group) return <Problems of={[{ detail: t.views.gone(view ?? "") }]} />;
          const props = { of: group, all, onChanged: found.reload };
          return (
            <div key={view}>
              <Pause {...props} />
              {view && <Schedule {...props} catalog={catalog} />}
              <BlockLists {...props} catalog={catalog} />
              <BlockedNames {...props} />
              <Switches {...props} />
              {!all.views.length && (
                <>
                  <h2>{texts.schedule.title}</h2>
                  <p class="dim">
                    {texts.noViews} <a href={link("views")}>{texts.toViews}</a>
                  </p>
                </>
              )}
            </div>
          );
        }}
      </Contents>
    </section>
  );
}

const isOfSetting = (line: string): boolean => line.includes("setting ");

function Tabs({ groups, view }: { groups: Group[]; view: string | null }) {
  return (
    <nav class="tabs" aria-label={texts.groups}>
      {groups.map((group) => (
        <a
          key={group.view}
          href={group.view ? link("blocking", group.view) : link("blocking")}
          aria-current={group.view === view ? "page" : undefined}
        >
          {group.view ?? texts.everybody}
        </a>
      ))}
    </nav>
  );
}

/** Return one sentence on the state of *group*. */
function stateOf(group: Group, all: Overview): string {
  const words = texts.pause;
  const bedtime = group.schedule.find(({ is_active, period }) => is_active && period.block_all);
  const common = all.everybody.paused_until;
  if (group.paused_until) return words.paused(time(Date.parse(group.paused_until)));
  if (bedtime) return words.bedtime(bedtime.period.to);
  if (common) return words.pausedForAll(time(Date.parse(common)));
  const blocks = (each: Group) =>
    each.block_lists.length + each.blocked_names.length + each.schedule.length > 0;
  return [all.everybody, ...all.views].some(blocks) ? words.on(group.view) : words.nothing;
}

function Pause({ of: group, all, onChanged }: Props) {
  const words = texts.pause;
  const { problems, isBusy, run } = useAction();
  const pause = (duration_s: number) =>
    run(() => changeBlocking("pause", { duration_s }, group.view).then(onChanged));
  const resume = () => run(() => changeBlocking("resume", undefined, group.view).then(onChanged));
  const others = group.view ? [] : all.views.filter((each) => each.paused_until);
  const isPaused = group.paused_until || all.everybody.paused_until;
  return (
    <div class={`card blocking-state ${isPaused ? "paused" : ""}`}>
      <div>
        <p role="status">
          <b>{stateOf(group, all)}</b>{" "}
          {others.length > 0 && words.pausedViews(others.map(({ view }) => view).join(", "))}
        </p>
        <p class="dim">{group.view ? words.meansInView : words.means}</p>
      </div>
      {may("settings") && (
        <div class="tools">
          <button
            type="button"
            class="main"
            disabled={isBusy}
            onClick={group.paused_until ? resume : () => pause(PAUSE_S)}
          >
            {group.paused_until ? words.resume : words.start}
          </button>
          {!group.paused_until &&
            Object.entries(words.longer).map(([seconds, label]) => (
              <button
                key={seconds}
                type="button"
                disabled={isBusy}
                aria-label={words.startFor(label)}
                onClick={() => pause(Number(seconds))}
              >
                {label}
              </button>
            ))}
        </div>
      )}
      <Problems of={problems} />
    </div>
  );
}

function Switches({ of: group, all, onChanged }: Props) {
  const words = texts.switches;
  const { problems, run } = useAction();
  const setSafeSearch = (choice: string) => {
    const enabled = choice ? choice === "true" : null;
    return run(() => changeBlocking("safe-search", { enabled }, group.view).then(onChanged));
  };
  const setCanary = (value: boolean) =>
    run(() =>
      ask("PUT", "/v1/settings/recursion.policy.canary_domains", { value }).then(onChanged),
    );
  return (
    <>
      <h2>{words.title}</h2>
      <div class="switches">
        <label>
          {words.safeSearch}
          <select
            value={String(group.safe_search ?? "")}
            disabled={!may("settings")}
            onChange={(event) => setSafeSearch(event.currentTarget.value)}
          >
            {group.view && (
              <option value="">{words.follows(Boolean(all.everybody.safe_search))}</option>
            )}
            <option value="true">{words.on}</option>
            <option value="false">{words.off}</option>
          </select>
          <small>{words.safeSearchMeans}</small>
        </label>
        {!group.view && (
          <label>
            <input
              type="checkbox"
              checked={all.canary_domains}
              disabled={!may("settings")}
              onChange={(event) => setCanary(event.currentTarget.checked)}
            />
            {words.canary}
          </label>
        )}
      </div>
      <Problems of={problems} />
    </>
  );
}
