// The schedule of a view or a device: bedtimes, and periods that block services, sites or lists.
import { useState } from "preact/hooks";
import { ApiError, may } from "../api";
import {
  changeBlocking,
  type Group,
  type KnownList,
  type KnownServices,
  type Overview,
  type Period,
  serviceName,
  titleOf,
} from "../blocking";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Dialog } from "./dialog";
import { type Loaded, Problems, useAction } from "./loading";
import { wordsOf } from "./routes";
import { ServiceChoices } from "./services";

const words = texts.schedule;
const DAYS = Object.entries(words.days);
const OTHER = "other";

type Kind = keyof typeof words.open;
type Props = {
  of: Group;
  all: Overview;
  catalog: KnownList[];
  services: Loaded<KnownServices>;
  onChanged: () => void;
};

export function whenOf({ from, to, days = [] }: Period): string {
  const named = DAYS.filter(([day]) => days.includes(day)).map(([, label]) => label);
  return `${from}–${to}, ${named.length === DAYS.length ? words.everyDay : named.join(" ")}`;
}

export function Schedule(props: Props) {
  const { of: group, all, catalog, onChanged } = props;
  const { problems, run } = useAction();
  const [adding, setAdding] = useState<Kind>();
  const remove = (period: Period) =>
    run(() => changeBlocking("schedule", { remove: [period] }, group).then(onChanged));
  const whatOf = ({
    block_all,
    block_lists = [],
    blocked_names = [],
    blocked_services = [],
  }: Period) =>
    block_all
      ? words.all
      : [
          ...blocked_services.map((id) => serviceName(id, props.services.value)),
          ...blocked_names,
          ...block_lists.map((list) => titleOf(list, catalog)),
        ].join(", ");
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">
        {group.schedule.length ? words.inZone(all.time_zone ?? "UTC") : words.none} {words.means}
      </p>
      <Problems of={problems} />
      {group.schedule.length > 0 && (
        <ul class="card entries periods">
          {group.schedule.map(({ period, is_active }) => (
            <li key={JSON.stringify(period)}>
              <span>
                <b>{whenOf(period)}:</b> {whatOf(period)}{" "}
                {is_active && <span class="badge own">{words.active}</span>}
              </span>
              {may("settings") && (
                <button
                  type="button"
                  class="quiet"
                  aria-label={`${t.remove} ${whenOf(period)}: ${whatOf(period)}`}
                  onClick={() => remove(period)}
                >
                  {t.remove}
                </button>
              )}
            </li>
          ))}
        </ul>
      )}
      {may("settings") && (
        <div class="tools">
          {(["bedtime", "period"] as const).map((kind) => (
            <button key={kind} type="button" onClick={() => setAdding(kind)}>
              {words.open[kind]}
            </button>
          ))}
        </div>
      )}
      {adding && <NewPeriod {...props} kind={adding} onClose={() => setAdding(undefined)} />}
    </>
  );
}

function NewPeriod(props: Props & { kind: Kind; onClose: () => void }) {
  const { of: group, all, kind } = props;
  const { problems, isBusy, run } = useAction();
  const isBedtime = kind === "bedtime";
  // Another time zone would move the periods that exist, which are in UTC.
  const hasPeriods = all.views.some(({ schedule }) => schedule.length > 0);
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.target as HTMLFormElement);
    const text = (name: string) => String(given.get(name) ?? "").trim();
    const period = {
      from: text("from"),
      to: text("to"),
      days: given.getAll("day").map(String),
      block_all: isBedtime,
      block_lists: [text("url") || text("list")].filter(Boolean),
      blocked_names: wordsOf(text("names")),
      blocked_services: wordsOf(text("services")),
    };
    const time_zone = text("zone") === all.time_zone ? null : text("zone");
    void run(async () => {
      if (!period.days.length) throw new ApiError(0, [{ detail: words.noDays }]);
      if (!isBedtime && !["list", "names", "services"].some(text))
        throw new ApiError(0, [{ detail: words.nothing }]);
      await changeBlocking("schedule", { add: [period], time_zone }, group);
      props.onChanged();
      props.onClose();
    });
  };
  return (
    <Dialog title={words.open[kind]} onClose={props.onClose}>
      <form onSubmit={submit}>
        <div class="fields">
          <label>
            {words.from}
            <input name="from" type="time" required defaultValue={isBedtime ? "21:00" : "15:00"} />
          </label>
          <label>
            {words.to}
            <input name="to" type="time" required defaultValue={isBedtime ? "07:00" : "17:00"} />
          </label>
        </div>
        <fieldset class="days">
          <legend>{words.beginsOn}</legend>
          {DAYS.map(([day, label]) => (
            <label key={day}>
              <input type="checkbox" name="day" value={day} defaultChecked />
              {label}
            </label>
          ))}
        </fieldset>
        {!isBedtime && <BlockedInPeriod {...props} />}
        <label>
          {words.timeZone}
          <input
            name="zone"
            required
            list="time-zones"
            defaultValue={all.time_zone ?? (hasPeriods ? "UTC" : local)}
          />
          <datalist id="time-zones">
            {Intl.supportedValuesOf("timeZone").map((zone) => (
              <option key={zone} value={zone} />
            ))}
          </datalist>
        </label>
        <Problems of={problems} />
        <button type="submit" class="main" disabled={isBusy}>
          {words.add}
        </button>
      </form>
    </Dialog>
  );
}

/** The fields for the services, sites and list that a period blocks. */
function BlockedInPeriod({ catalog, services }: Props) {
  const [list, setList] = useState("");
  const [ids, setIds] = useState<string[]>([]);
  const toggle = (id: string, isWanted: boolean) =>
    setIds(isWanted ? [...ids, id] : ids.filter((each) => each !== id));
  return (
    <>
      <fieldset>
        <legend>
          {texts.services.title}{" "}
          <small>{ids.map((id) => serviceName(id, services.value)).join(", ")}</small>
        </legend>
        <ServiceChoices of={services} isTicked={(id) => ids.includes(id)} onToggle={toggle} />
        <input type="hidden" name="services" value={ids.join(" ")} />
      </fieldset>
      <label>
        {words.sites}
        <input name="names" placeholder="games.example chat.example" autocapitalize="none" />
      </label>
      <label>
        {texts.lists.list}
        <select name="list" value={list} onChange={(event) => setList(event.currentTarget.value)}>
          <option value="">{words.noList}</option>
          {catalog.map(({ url, title }) => (
            <option key={url} value={url}>
              {title}
            </option>
          ))}
          <option value={OTHER}>{words.other}</option>
        </select>
      </label>
      {list === OTHER && (
        <label>
          {texts.lists.url}
          <input name="url" required pattern=".*\S.*" autocapitalize="none" />
        </label>
      )}
    </>
  );
}
