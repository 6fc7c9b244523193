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
import { EntryList, usualActions } from "./entries";
import { Field, FormDialog } from "./form_dialog";
import type { Loaded } from "./loading";
import { wordsOf } from "./routes";
import { keyOfRule, RuleTitle } from "./rule";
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
  const [isAddingPeriod, setAddingPeriod] = useState(false);
  const rules = rulesOf(group, "schedule").filter((rule): rule is Scheduled =>
    Boolean(rule.period),
  );
  const remove = ({ period, source }: Scheduled) =>
    changeBlocking("schedule", { remove: [period] }, layerAt(group, source)).then(onChanged);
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
  const cell = (rule: Scheduled) => {
    const title = (
      <>
        <b>{whenOf(rule.period)}:</b> {whatOf(rule.period)}{" "}
        {rule.state === "active" && <span class="badge own">{words.active}</span>}
      </>
    );
    return <RuleTitle of={rule} group={group} title={title} />;
  };
  const addPeriod = (
    <button type="button" onClick={() => setAddingPeriod(true)}>
      {words.open.period}
    </button>
  );
  return (
    <>
      <EntryList
        title={words.title}
        help={`${rules.length ? words.inZone(all.time_zone ?? "UTC") : ""} ${words.means}`}
        of={rules}
        empty={words.none}
        columns={[{ head: words.period, cell }]}
        labelOf={textOf}
        keyOf={keyOfRule}
        textOf={(rule) => textOf(rule).replace("–", "-")}
        linkedBy={["schedule"]}
        actionsOf={(rule, edit) =>
          isOwnRule(group, rule)
            ? usualActions(edit, () => remove(rule), rule.source.name ?? "")
            : []
        }
        add={words.open.bedtime}
        tools={may("settings") && addPeriod}
        dialog={(edited, onClose) => {
          const kind = !edited || edited.period.block_all ? "bedtime" : "period";
          return <PeriodEditor {...props} {...{ kind, edited, onClose }} />;
        }}
      />
      {isAddingPeriod && (
        <PeriodEditor {...props} kind="period" onClose={() => setAddingPeriod(false)} />
      )}
    </>
  );
}

/** Adds a period, or replaces the *edited* one in one change. */
function PeriodEditor(
  props: Props & { kind: Kind; edited?: Scheduled | undefined; onClose: () => void },
) {
  const { of: group, all, kind, edited } = props;
  const before = edited?.period ?? NEW_PERIODS[kind];
  // A time field cannot show 24:00. As an end, 00:00 means the same.
  const end = before.to === "24:00" ? "00:00" : before.to;
  const isBedtime = kind === "bedtime";
  // Another time zone would move the periods that exist, which are in UTC.
  const hasPeriods = [...all.views, ...all.devices].some(({ schedule }) => schedule.length > 0);
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const submit = (given: FormData) => {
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
    const remove = edited ? [edited.period] : [];
    const layer = edited ? layerAt(group, edited.source) : group;
    const body = { remove, add: [period], time_zone };
    return changeBlocking("schedule", body, layer).then(props.onChanged);
  };
  return (
    <FormDialog
      title={edited ? words.edit[kind] : words.open[kind]}
      submit={edited ? t.save : words.add}
      onSubmit={submit}
      onClose={props.onClose}
    >
      <div class="fields">
        <Field name="from" label={words.from} type="time" value={before.from} required />
        <Field name="to" label={words.to} type="time" value={end} required />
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
      <Field
        name="zone"
        label={words.timeZone}
        value={all.time_zone ?? (hasPeriods ? "UTC" : local)}
        suggestions={Intl.supportedValuesOf("timeZone")}
        required
      />
    </FormDialog>
  );
}

/** The fields for the services, sites and list that a period blocks. */
function BlockedInPeriod({ catalog, services, before }: Props & { before: Partial<Period> }) {
  const [list, setList] = useState("");
  const [ids, setIds] = useState(before.blocked_services ?? []);
  const known = catalog.map(({ url, title }): [string, string] => [url, title]);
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
      <Field
        name="names"
        label={words.sites}
        value={before.blocked_names?.join(" ")}
        placeholder="games.example chat.example"
      />
      {before.block_lists?.map((each) => (
        <label key={each} class="kept-list">
          <input type="checkbox" name="kept" value={each} defaultChecked />
          {titleOf(each, catalog)}
        </label>
      ))}
      <Field
        name="list"
        label={texts.lists.list}
        options={[["", words.noList], ...known, [OTHER, words.other]]}
        onChange={setList}
      />
      {list === OTHER && <Field name="url" label={texts.lists.url} required />}
    </>
  );
}
