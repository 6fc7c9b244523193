// The devices that have rules of their own, and the button that puts off a bedtime.
import { may } from "../api";
import {
  blocksAnything,
  changeBlocking,
  type Group,
  hasBedtime,
  labelOf,
  linkOf,
  type Overview,
  timedStateOf,
  useOverview,
} from "../blocking";
import { texts } from "../texts/blocking";
import { PickDeviceButton } from "./device_picker";
import { Problems, useAction } from "./loading";
import { whenOf } from "./schedule";

const MORE_TIME_S = 1800;

const words = texts.family;

/** The card for Home, which a node that blocks nothing does not show. */
export function HomeFamily() {
  const { value, reload } = useOverview();
  return value && blocksAnything(value.all) ? <Family all={value.all} onChanged={reload} /> : null;
}

function summaryOf(group: Group): string {
  const bedtimes = group.schedule.map(({ period }) => period).filter(({ block_all }) => block_all);
  return bedtimes.length ? words.bedtimes(bedtimes.map(whenOf)) : texts.schedule.none;
}

export function Family({ all, onChanged }: { all: Overview; onChanged: () => void }) {
  const groups = all.views.filter((group) => group.devices.length || hasBedtime(group));
  if (!groups.length && !may("settings")) return null;
  return (
    <section class="card family" aria-label={words.title}>
      <div>
        <div>
          <h2>{words.title}</h2>
          {!groups.length && <p class="dim">{words.means}</p>}
        </div>
        <PickDeviceButton />
      </div>
      {groups.map((group) => (
        <div key={group.view}>
          <div>
            <a href={linkOf(group)}>{labelOf(group)}</a>
            <p class="dim" aria-live="polite">
              {timedStateOf(group) ?? summaryOf(group)}
            </p>
          </div>
          <MoreTime of={group} onChanged={onChanged} />
        </div>
      ))}
    </section>
  );
}

export function MoreTime({ of: group, onChanged }: { of: Group; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  if (!may("settings") || !hasBedtime(group) || group.paused_until) return null;
  const give = () =>
    run(() => changeBlocking("more-time", { duration_s: MORE_TIME_S }, group).then(onChanged));
  const end = () => run(() => changeBlocking("resume", undefined, group).then(onChanged));
  const button = (text: string, onClick: () => void, kind = "") => (
    <button
      type="button"
      class={kind}
      disabled={isBusy}
      aria-label={words.forWhom(text, labelOf(group))}
      onClick={onClick}
    >
      {text}
    </button>
  );
  return (
    <div class="tools">
      {button(words.moreTime, give, "main")}
      {group.bedtime_lifted_until && button(words.endMoreTime, end)}
      <Problems of={problems} />
    </div>
  );
}
