// The devices that have rules of their own, and the button that puts off a bedtime.
import { may } from "../api";
import { changeBlocking, hasBedtime, ownTimer, resumeBlocking, timedStateOf } from "../blocking";
import { deviceOf, familyOf, type Group, labelOf, layersOf, linkOf, type Overview } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { PickDeviceButton } from "./device_picker";
import { EntryList } from "./entries";
import { Problems, useAction } from "./loading";
import { whenOf } from "./schedule";

const MORE_TIME_S = 1800;

const words = texts.family;

function summaryOf(group: Group): string {
  const periods = group.rules.flatMap(({ period }) => period ?? []);
  const bedtimes = periods.filter((each) => each.block_all).map(whenOf);
  const hours = periods.filter((each) => !each.block_all).map(whenOf);
  const layers = layersOf(group).filter((each) => each.view || each.device);
  const blocked = Object.entries({
    service: layers.flatMap((each) => each.blocked_services),
    site: layers.flatMap((each) => each.blocked_names.map(({ name }) => name)),
    list: layers.flatMap((each) => each.block_lists),
  })
    .filter(([, values]) => values.length)
    .map(([noun, values]) => t.count(new Set(values).size, noun));
  const parts = [
    bedtimes.length && words.bedtimes(bedtimes),
    blocked.length && words.blocked(blocked),
    hours.length && words.periods(hours),
  ];
  return parts.filter(Boolean).join(" · ") || texts.schedule.none;
}

export function Family({ all, onChanged }: { all: Overview; onChanged: () => void }) {
  const groups = familyOf(all);
  if (!groups.length && !may("settings")) return null;
  const device = (group: Group) => (
    <>
      <a href={linkOf({ view: group.view, device: deviceOf(group) })}>{labelOf(group)}</a>
      <p class="dim" aria-live="polite">
        {timedStateOf(group) ?? summaryOf(group)}
      </p>
    </>
  );
  return (
    <EntryList<Group>
      class="family"
      title={words.title}
      help={!groups.length && words.means}
      of={groups}
      columns={[
        { head: words.device, cell: device },
        may("settings") &&
          groups.some(hasBedtime) && {
            head: words.extraTime,
            cell: (group) => <MoreTime of={group} onChanged={onChanged} />,
          },
      ]}
      labelOf={labelOf}
      keyOf={linkOf}
      tools={<PickDeviceButton />}
    />
  );
}

export function MoreTime({ of: group, onChanged }: { of: Group; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  if (!may("settings") || !hasBedtime(group) || ownTimer(group, "pause")) return null;
  const give = () =>
    run(() => changeBlocking("more-time", { duration_s: MORE_TIME_S }, group).then(onChanged));
  const end = () => run(() => resumeBlocking(group).then(onChanged));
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
      {ownTimer(group, "more_time") && button(words.endMoreTime, end)}
      <Problems of={problems} />
    </div>
  );
}
