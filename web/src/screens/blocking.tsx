// What is blocked: #/blocking for all clients, #/blocking/VIEW, or #/blocking?device=NAME.
import { useState } from "preact/hooks";
import { ask, get, may } from "../api";
import {
  changeBlocking,
  hasBedtime,
  inheritedLabel,
  type KnownList,
  type KnownServices,
  ownRules,
  ownTimer,
  PAUSE_S,
  resumeBlocking,
  stateSentence,
  timedStateOf,
  useOverview,
} from "../blocking";
import { AaaaFilter } from "../parts/aaaa_filter";
import { BlockLists } from "../parts/block_lists";
import { BlockedNames } from "../parts/blocked_names";
import { BlockingMode } from "../parts/blocking_mode";
import { DeviceDetails } from "../parts/device";
import { Family, MoreTime } from "../parts/family";
import { historyLink } from "../parts/history_filter";
import { Contents, Problems, useAction, useLoad } from "../parts/loading";
import { time } from "../parts/revision";
import { LiftOwnRules, nameOfSource } from "../parts/rule";
import { Schedule } from "../parts/schedule";
import { Services } from "../parts/services";
import { SettingWarnings } from "../parts/setting_warnings";
import { InternetOff, TemporaryRules } from "../parts/temporary";
import { parameters, route } from "../route";
import {
  deviceOf,
  type Group,
  groupOf,
  groupOfDevice,
  isForAll,
  isOwnLayer,
  type Layer,
  labelOf,
  layersOf,
  linkOf,
  type Overview,
  sourceOf,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { texts as entryTexts } from "../texts/entries";

type Props = { of: Group; all: Overview; onChanged: () => void };

export function Blocking() {
  const { device } = parameters.value;
  // The key keeps the rules of one device from showing under the address of another.
  return (
    <Rules key={`${device} ${route.value[1]}`} device={device} view={route.value[1] ?? null} />
  );
}

function Rules({ device, view }: { device: string | undefined; view: string | null }) {
  const found = useOverview(device, view);
  const known = useLoad(() => get<{ lists: KnownList[] }>("/v1/blocking/catalog"), []);
  const services = useLoad(() => get<KnownServices>("/v1/blocking/services"), [], "changes");
  const catalog = known.value?.lists ?? [];
  const { all: overview, report } = found.value ?? {};
  const layers = overview ? [overview.everybody, ...overview.views] : [];
  const layer = layers.find((each) => each.view === view);
  const group =
    overview &&
    report &&
    (device ? groupOfDevice(report, overview) : layer && groupOf(layer, report, overview));
  const name = group?.device ?? group?.view;
  return (
    <section class="screen scroll blocking">
      <header>
        <h1>{device || t.screens.blocking}</h1>
        {name && (
          <a href={historyLink(undefined, name)} aria-label={entryTexts.historyOf(name)}>
            {entryTexts.history}
          </a>
        )}
        <Tabs groups={layers.filter((each) => !deviceOf(each))} shown={group} />
      </header>
      <SettingWarnings screen="blocking" />
      <Contents of={found}>
        {({ all }) => {
          if (!group) return <Problems of={[{ detail: t.views.gone(view ?? "") }]} />;
          const props = { of: group, all, catalog, services, onChanged: found.reload };
          const lists = <BlockLists {...props} servicesUrl={services.value?.url} />;
          return (
            <div key={view}>
              <State {...props} />
              {report?.may_be[0] && <p class="warning">{texts.rules.mayBe(report.may_be)}</p>}
              {report?.is_view_certain === false && <p class="dim">{texts.rules.uncertain}</p>}
              <TemporaryRules {...props} />
              {!isForAll(group) && <Schedule {...props} />}
              <BlockedNames {...props} />
              {isForAll(group) && <Family {...props} />}
              {isForAll(group) && lists}
              <Services {...props} />
              <Switches {...props} />
              {isForAll(group) ? <BlockingMode {...props} /> : lists}
              <AaaaFilter {...props} />
              {device && <DeviceDetails name={device} />}
            </div>
          );
        }}
      </Contents>
    </section>
  );
}

function Tabs({ groups, shown }: { groups: Layer[]; shown: Group | undefined }) {
  const tabs = new Map([...groups, ...(shown ? [shown] : [])].map((each) => [linkOf(each), each]));
  if (tabs.size < 2) return null;
  return (
    <nav class="tabs" aria-label={texts.groups}>
      {[...tabs].map(([href, group]) => (
        <a key={href} href={href} aria-current={group === shown ? "page" : undefined}>
          {group.device ?? group.view ?? texts.everybody}
        </a>
      ))}
    </nav>
  );
}

/** Return one sentence on the state of *group*. */
function stateOf(group: Group, all: Overview): string {
  const timed = timedStateOf(group);
  if (timed) return timed;
  const isPartly = group.state === "on" && group.below.some(({ paused_until }) => paused_until);
  return isPartly ? texts.pause.partly : stateSentence(group, all);
}

function State(props: Props) {
  const { of: group, all } = props;
  const words = texts.pause;
  const isPaused = Boolean(ownTimer(group, "pause"));
  const others = isForAll(group)
    ? [...all.views, ...all.devices].filter((each) => each.paused_until)
    : [];
  const paused = layersOf(group).filter((each) => each.paused_until);
  const view = group.below.find((each) => each.view && !isOwnLayer(group, each));
  // A pause lifts much more than extra time does, so its buttons are one step further away.
  const isPauseFolded = !isPaused && (hasBedtime(group) || Boolean(group.device));
  const means = <p class="dim">{isForAll(group) ? words.means : words.meansInView}</p>;
  return (
    <div class={`card blocking-state ${paused.length ? "paused" : ""}`} data-blocking={group.state}>
      <div>
        <p role="status">
          <b>{stateOf(group, all)}</b>{" "}
          {others.length > 0 && words.pausedViews(others.map(labelOf).join(", "))}
        </p>
        {paused
          .filter((each) => !isOwnLayer(group, each))
          .map((each) => (
            <p key={each.view}>
              {words.pausedFor(
                nameOfSource(sourceOf(each)),
                time(Date.parse(each.paused_until ?? "")),
              )}
            </p>
          ))}
        {group.paused_until && group.pause_keeps_own_rules && <p>{words.keepsOwnRules}</p>}
        {!group.device && group.devices.length > 0 && (
          <p>{texts.family.shared(group.devices, !group.has_only_devices)}</p>
        )}
        {view && (
          <p>
            {texts.family.follows} <a href={linkOf(view)}>{view.view}</a>. {texts.family.alone}
          </p>
        )}
        {isPauseFolded
          ? hasBedtime(group) && <p class="dim">{texts.family.moreTimeMeans}</p>
          : means}
      </div>
      <MoreTime {...props} />
      <InternetOff {...props} />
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

function Pause({ of: group, all, onChanged }: Props) {
  const words = texts.pause;
  const { problems, isBusy, run } = useAction();
  const [liftsOwnRules, setLifting] = useState(false);
  const isPaused = Boolean(ownTimer(group, "pause"));
  const pause = (duration_s: number) =>
    run(async () => {
      await changeBlocking("pause", { duration_s, ...ownRules(group, liftsOwnRules) }, group);
      setLifting(false);
      onChanged();
    });
  const resume = () => run(() => resumeBlocking(group).then(onChanged));
  return (
    <div class="tools">
      <button
        type="button"
        class="main"
        disabled={isBusy}
        onClick={isPaused ? resume : () => pause(PAUSE_S)}
      >
        {isPaused ? words.resume : words.start}
      </button>
      {!isPaused &&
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
      {!isPaused && (
        <LiftOwnRules of={group} all={all} isChecked={liftsOwnRules} onChange={setLifting} />
      )}
      <Problems of={problems} />
    </div>
  );
}

function Switches({ of: group, all, onChanged }: Props) {
  const words = texts.switches;
  const { problems, run } = useAction();
  const isOn = (layers: Layer[], key: "safe_search" | "safe_search_youtube") =>
    layers.find((each) => each[key] !== null)?.[key];
  const hasYoutube = (layers: Layer[]) => isOn(layers, "safe_search_youtube");
  const choiceOf = (layers: Layer[]) => {
    if (!isOn(layers, "safe_search")) return "off";
    return hasYoutube(layers) ? "on" : "withoutYoutube";
  };
  const inherited = group.below.find((each) => each.safe_search !== null);
  const setSafeSearch = (choice: string) => {
    const enabled = choice ? choice !== "off" : null;
    // The setting for YouTube stays inherited unless it changes.
    const youtube =
      enabled && hasYoutube(layersOf(group)) !== (choice === "on") ? choice === "on" : null;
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
            value={
              (group.safe_search ?? group.safe_search_youtube) === null
                ? ""
                : choiceOf(layersOf(group))
            }
            disabled={!may("settings")}
            onChange={(event) => setSafeSearch(event.currentTarget.value)}
          >
            {!isForAll(group) && (
              <option value="">{inheritedLabel(inherited, words[choiceOf(group.below)])}</option>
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
