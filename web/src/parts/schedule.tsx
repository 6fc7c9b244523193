// The schedule of a view: bedtimes, and periods with further lists.
import { useState } from "preact/hooks";
import { ApiError, may } from "../api";
import {
  changeBlocking,
  type Group,
  type KnownList,
  type Overview,
  type Period,
  titleOf,
} from "../blocking";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";

const words = texts.schedule;
const DAYS = Object.entries(words.days);
const ALL = "all";
const OTHER = "other";

type Props = { of: Group; all: Overview; catalog: KnownList[]; onChanged: () => void };

function whenOf({ from, to, days = [] }: Period): string {
  const named = DAYS.filter(([day]) => days.includes(day)).map(([, label]) => label);
  return `${from}–${to}, ${named.length === DAYS.length ? words.everyDay : named.join(" ")}`;
}

export function Schedule(props: Props) {
  const { of: group, all, catalog, onChanged } = props;
  const { problems, run } = useAction();
  const [isAdding, setAdding] = useState(false);
  const remove = (period: Period) =>
    run(() => changeBlocking("schedule", { remove: [period] }, group.view).then(onChanged));
  const whatOf = ({ block_all, block_lists = [] }: Period) =>
    block_all ? words.all : block_lists.map((list) => titleOf(list, catalog)).join(", ");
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
                  aria-label={`${t.remove} ${whenOf(period)}`}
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
        <button type="button" onClick={() => setAdding(true)}>
          {words.open}
        </button>
      )}
      {isAdding && <NewPeriod {...props} onClose={() => setAdding(false)} />}
    </>
  );
}

function NewPeriod(props: Props & { onClose: () => void }) {
  const { of: group, all, catalog } = props;
  const { problems, isBusy, run } = useAction();
  const [what, setWhat] = useState(ALL);
  // Another time zone would move the periods that exist, which are in UTC.
  const hasPeriods = all.views.some(({ schedule }) => schedule.length > 0);
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.target as HTMLFormElement);
    const text = (name: string) => String(given.get(name)).trim();
    const period = {
      from: text("from"),
      to: text("to"),
      days: given.getAll("day").map(String),
      block_all: what === ALL,
      block_lists: what === ALL ? [] : [what === OTHER ? text("list") : what],
    };
    const time_zone = text("zone") === all.time_zone ? null : text("zone");
    void run(async () => {
      if (!period.days.length) throw new ApiError(0, [{ detail: words.noDays }]);
      await changeBlocking("schedule", { add: [period], time_zone }, group.view);
      props.onChanged();
      props.onClose();
    });
  };
  return (
    <Dialog title={words.open} onClose={props.onClose}>
      <form onSubmit={submit}>
        <div class="fields">
          <label>
            {words.from}
            <input name="from" type="time" required defaultValue="21:00" />
          </label>
          <label>
            {words.to}
            <input name="to" type="time" required defaultValue="07:00" />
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
        <label>
          {words.what}
          <select value={what} onChange={(event) => setWhat(event.currentTarget.value)}>
            <option value={ALL}>{words.all}</option>
            {catalog.map(({ url, title }) => (
              <option key={url} value={url}>
                {title}
              </option>
            ))}
            <option value={OTHER}>{words.other}</option>
          </select>
        </label>
        {what === OTHER && (
          <label>
            {texts.lists.url}
            <input name="list" required autocapitalize="none" />
          </label>
        )}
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
