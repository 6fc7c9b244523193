// The devices that have rules of their own, and the button that puts off a bedtime.
import { may } from "../api";
import { changeBlocking, hasBedtime, ownTimer, resumeBlocking, timedStateOf } from "../blocking";
import { deviceOf, familyOf, type Group, labelOf, linkOf, type Overview } from "../rules";
import { texts } from "../texts/blocking";
import { PickDeviceButton } from "./device_picker";
import { EntryList } from "./entries";
import { Problems, useAction } from "./loading";
import { whenOf } from "./schedule";

const MORE_TIME_S = 1800;

const words = texts.family;

function summaryOf(group: Group): string {
  const bedtimes = group.rules.flatMap(({ period }) => (period?.block_all ? [period] : []));
  return bedtimes.length ? words.bedtimes(bedtimes.map(whenOf)) : texts.schedule.none;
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
