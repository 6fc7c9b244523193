// The schedule of a view or a device: bedtimes, and periods that block services, sites or lists.
import { useState } from "preact/hooks";
import { may } from "../api";
import {
  changeBlocking,
  type KnownList,
  type KnownServices,
  type Period,
  serviceName,
  titleOf,
} from "../blocking";
import { type Group, isOwnRule, layerAt, type Overview, type Rule, rulesOf } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { withScheduleZone } from "../wording";
import { Dialog } from "./dialog";
import { EntryActions, EntryList } from "./entries";
import { type Loaded, Problems, useAction } from "./loading";
import { wordsOf } from "./routes";
import { keyOfRule, RuleRow } from "./rule";
import { ServiceChoices } from "./services";

const words = texts.schedule;
const DAYS = Object.entries(words.days);
const OTHER = "other";
const NEW_PERIODS: Record<Kind, Partial<Period>> = {
  bedtime: { from: "21:00", to: "07:00" },
  period: { from: "15:00", to: "17:00" },
};

type Kind = keyof typeof words.open;
type Scheduled = Rule & { period: Period };
type Props = {
  of: Group;
  all: Overview;
  catalog: KnownList[];
  services: Loaded<KnownServices>;
  onChanged: () => void;
};

export function whenOf({ from, to, days = [] }: Period): string {
  const named = DAYS.filter(([day]) => days.includes(day)).map(([, label]) => label);
  const hours = withScheduleZone(`${from}–${to}`);
  return `${hours}, ${named.length === DAYS.length ? words.everyDay : named.join(" ")}`;
}

export function Schedule(props: Props) {
  const { of: group, all, catalog, onChanged } = props;
  const { problems, run } = useAction();
  const [adding, setAdding] = useState<Kind>();
  const [edited, setEdited] = useState<Scheduled>();
  const rules = rulesOf(group, "schedule").filter((rule): rule is Scheduled =>
    Boolean(rule.period),
  );
  const remove = ({ period, source }: Scheduled) =>
    run(() =>
      changeBlocking("schedule", { remove: [period] }, layerAt(group, source)).then(onChanged),
    );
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
  const textOf = ({ period }: Scheduled) => `${whenOf(period)}: ${whatOf(period)}`;
  const row = (rule: Scheduled) => {
    const title = (
      <>
        <b>{whenOf(rule.period)}:</b> {whatOf(rule.period)}{" "}
        {rule.state === "active" && <span class="badge own">{words.active}</span>}
      </>
    );
    return (
      <RuleRow key={keyOfRule(rule)} of={rule} group={group} title={title}>
        {isOwnRule(group, rule) && (
          <EntryActions
            label={textOf(rule)}
            historyName={rule.source.name ?? ""}
            onEdit={() => setEdited(rule)}
            onRemove={() => remove(rule)}
          />
        )}
      </RuleRow>
    );
  };
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">
        {rules.length ? words.inZone(all.time_zone ?? "UTC") : words.none} {words.means}
      </p>
      <Problems of={problems} />
      <EntryList of={rules} kind="schedule" textOf={(rule) => textOf(rule).replace("–", "-")}>
        {row}
      </EntryList>
      {may("settings") && (
        <div class="tools">
          {(["bedtime", "period"] as const).map((kind) => (
            <button key={kind} type="button" onClick={() => setAdding(kind)}>
              {words.open[kind]}
            </button>
          ))}
        </div>
      )}
      {edited && (
        <PeriodEditor
          {...props}
          kind={edited.period.block_all ? "bedtime" : "period"}
          edited={edited}
          onClose={() => setEdited(undefined)}
        />
      )}
      {adding && <PeriodEditor {...props} kind={adding} onClose={() => setAdding(undefined)} />}
    </>
  );
}

/** Adds a period, or replaces the *edited* one in one change. */
function PeriodEditor(props: Props & { kind: Kind; edited?: Scheduled; onClose: () => void }) {
  const { of: group, all, kind, edited } = props;
  const before = edited?.period ?? NEW_PERIODS[kind];
  const { problems, isBusy, run } = useAction();
  // A time field cannot show 24:00. As an end, 00:00 means the same.
  const end = before.to === "24:00" ? "00:00" : before.to;
  const isBedtime = kind === "bedtime";
  // Another time zone would move the periods that exist, which are in UTC.
  const hasPeriods = [...all.views, ...all.devices].some(({ schedule }) => schedule.length > 0);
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
      block_lists: [...given.getAll("kept").map(String), text("url") || text("list")].filter(
        Boolean,
      ),
      blocked_names: wordsOf(text("names")),
      blocked_services: wordsOf(text("services")),
    };
    const time_zone = text("zone") === all.time_zone ? null : text("zone");
    void run(async () => {
      const remove = edited ? [edited.period] : [];
      const layer = edited ? layerAt(group, edited.source) : group;
      await changeBlocking("schedule", { remove, add: [period], time_zone }, layer);
      props.onChanged();
      props.onClose();
    });
  };
  return (
    <Dialog title={edited ? words.edit[kind] : words.open[kind]} onClose={props.onClose}>
      <form onSubmit={submit}>
        <div class="fields">
          <label>
            {words.from}
            <input name="from" type="time" required defaultValue={before.from} />
          </label>
          <label>
            {words.to}
            <input name="to" type="time" required defaultValue={end} />
          </label>
        </div>
        <fieldset class="days">
          <legend>
            {words.beginsOn} <small>{words.noDays}</small>
          </legend>
          {DAYS.map(([day, label]) => (
            <label key={day}>
              <input
                type="checkbox"
                name="day"
                value={day}
                defaultChecked={before.days?.includes(day) ?? true}
              />
              {label}
            </label>
          ))}
        </fieldset>
        {!isBedtime && <BlockedInPeriod {...props} before={before} />}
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
          {edited ? t.save : words.add}
        </button>
      </form>
    </Dialog>
  );
}

/** The fields for the services, sites and list that a period blocks. */
function BlockedInPeriod({ catalog, services, before }: Props & { before: Partial<Period> }) {
  const [list, setList] = useState("");
  const [ids, setIds] = useState(before.blocked_services ?? []);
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
        <input
          name="names"
          defaultValue={before.blocked_names?.join(" ")}
          placeholder="games.example chat.example"
          autocapitalize="none"
        />
      </label>
      {before.block_lists?.map((each) => (
        <label key={each} class="kept-list">
          <input type="checkbox" name="kept" value={each} defaultChecked />
          {titleOf(each, catalog)}
        </label>
      ))}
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
          <input name="url" required autocapitalize="none" />
        </label>
      )}
    </>
  );
}
