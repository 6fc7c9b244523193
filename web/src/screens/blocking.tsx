// What is blocked: #/blocking for all clients, #/blocking/VIEW, or #/blocking?device=NAME.
import { ask, get, may } from "../api";
import {
  blocksAnything,
  changeBlocking,
  type Group,
  hasBedtime,
  isForAll,
  type KnownList,
  type KnownServices,
  labelOf,
  linkOf,
  type Overview,
  timedStateOf,
  useOverview,
} from "../blocking";
import { BlockLists } from "../parts/block_lists";
import { BlockedNames } from "../parts/blocked_names";
import { BlockingMode } from "../parts/blocking_mode";
import { DeviceDetails } from "../parts/device";
import { Family, MoreTime } from "../parts/family";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { time } from "../parts/revision";
import { Schedule } from "../parts/schedule";
import { Services } from "../parts/services";
import { parameters, route } from "../route";
import { t } from "../texts";
import { texts } from "../texts/blocking";

const PAUSE_S = 300;

type Props = { of: Group; all: Overview; onChanged: () => void };

export function Blocking() {
  const { device } = parameters.value;
  // The key keeps the rules of one device from showing under the address of another.
  return <Rules key={device} device={device} view={route.value[1] ?? null} />;
}

function Rules({ device, view }: { device: string | undefined; view: string | null }) {
  const found = useOverview(device);
  const known = useLoad(() => get<{ lists: KnownList[] }>("/v1/blocking/catalog"), []);
  const services = useLoad(() => get<KnownServices>("/v1/blocking/services"), []);
  const catalog = known.value?.lists ?? [];
  const groups = found.value ? [found.value.all.everybody, ...found.value.all.views] : [];
  const group = found.value?.ofDevice ?? groups.find((each) => each.view === view);
  return (
    <section class="screen scroll blocking">
      <header>
        <h1>{device || t.screens.blocking}</h1>
        <Tabs groups={groups} shown={group} />
      </header>
      <Contents of={found}>
        {({ all }) => {
          if (!group) return <Problems of={[{ detail: t.views.gone(view ?? "") }]} />;
          const props = { of: group, all, catalog, services, onChanged: found.reload };
          const lists = <BlockLists {...props} servicesUrl={services.value?.url} />;
          return (
            <div key={view}>
              <State {...props} />
              {isForAll(group) ? <Family {...props} /> : <Schedule {...props} />}
              {isForAll(group) && lists}
              <Services {...props} />
              <BlockedNames {...props} />
              <Switches {...props} />
              {isForAll(group) ? <BlockingMode {...props} /> : lists}
              {device && <DeviceDetails name={device} />}
            </div>
          );
        }}
      </Contents>
    </section>
  );
}

function Tabs({ groups, shown }: { groups: Group[]; shown: Group | undefined }) {
  const tabs = new Map([...groups, ...(shown ? [shown] : [])].map((each) => [linkOf(each), each]));
  if (tabs.size < 2) return null;
  return (
    <nav class="tabs" aria-label={texts.groups}>
      {[...tabs].map(([href, group]) => (
        <a key={href} href={href} aria-current={group === shown ? "page" : undefined}>
          {labelOf(group)}
        </a>
      ))}
    </nav>
  );
}

/** Return one sentence on the state of *group*. */
function stateOf(group: Group, all: Overview): string {
  const words = texts.pause;
  const [timed, common] = [timedStateOf(group), all.everybody.paused_until];
  if (timed) return timed;
  if (common) return words.pausedForAll(time(Date.parse(common)));
  return blocksAnything(all) ? words.on(isForAll(group) ? null : labelOf(group)) : words.nothing;
}

function State(props: Props) {
  const { of: group, all } = props;
  const { devices, has_only_devices, paused_until } = group;
  const words = texts.pause;
  const others = isForAll(group) ? all.views.filter((each) => each.paused_until) : [];
  const isShared = devices.length > (has_only_devices ? 1 : 0);
  // A pause lifts much more than extra time does, so its buttons are one step further away.
  const isPauseFolded = !paused_until && (hasBedtime(group) || Boolean(group.device));
  const means = <p class="dim">{isForAll(group) ? words.means : words.meansInView}</p>;
  return (
    <div
      class={`card blocking-state ${paused_until || all.everybody.paused_until ? "paused" : ""}`}
    >
      <div>
        <p role="status">
          <b>{stateOf(group, all)}</b>{" "}
          {others.length > 0 && words.pausedViews(others.map(labelOf).join(", "))}
        </p>
        {isShared && <p>{texts.family.shared(devices, !has_only_devices)}</p>}
        {isPauseFolded
          ? hasBedtime(group) && <p class="dim">{texts.family.moreTimeMeans}</p>
          : means}
      </div>
      <MoreTime {...props} />
      {may("settings") &&
        (isPauseFolded ? (
          <details>
            <summary>{words.title}</summary>
            {means}
            <Pause {...props} />
          </details>
        ) : (
          <Pause {...props} />
        ))}
    </div>
  );
}

function Pause({ of: group, onChanged }: Props) {
  const words = texts.pause;
  const { problems, isBusy, run } = useAction();
  const pause = (duration_s: number) =>
    run(() => changeBlocking("pause", { duration_s }, group).then(onChanged));
  const resume = () => run(() => changeBlocking("resume", undefined, group).then(onChanged));
  return (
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
      <Problems of={problems} />
    </div>
  );
}

function Switches({ of: group, all, onChanged }: Props) {
  const words = texts.switches;
  const { problems, run } = useAction();
  const hasYoutube = (each: Group) => each.safe_search_youtube ?? all.everybody.safe_search_youtube;
  const choiceOf = (each: Group) => {
    if (!(each.safe_search ?? all.everybody.safe_search)) return "off";
    return hasYoutube(each) ? "on" : "withoutYoutube";
  };
  const setSafeSearch = (choice: string) => {
    const enabled = choice ? choice !== "off" : null;
    // Older nodes in the cluster don't know the setting for YouTube, so send it only if it changes.
    const youtube = enabled && hasYoutube(group) !== (choice === "on") ? choice === "on" : null;
    return run(() => changeBlocking("safe-search", { enabled, youtube }, group).then(onChanged));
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
            value={(group.safe_search ?? group.safe_search_youtube) === null ? "" : choiceOf(group)}
            disabled={!may("settings")}
            onChange={(event) => setSafeSearch(event.currentTarget.value)}
          >
            {!isForAll(group) && (
              <option value="">{words.follows(words[choiceOf(all.everybody)])}</option>
            )}
            <option value="on">{words.on}</option>
            <option value="withoutYoutube">{words.withoutYoutube}</option>
            <option value="off">{words.off}</option>
          </select>
          <small>{words.safeSearchMeans}</small>
        </label>
        {isForAll(group) && (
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
