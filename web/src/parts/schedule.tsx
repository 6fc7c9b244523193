// The schedule of a view or a device: bedtimes, and periods that block services, sites or lists.
import { useState } from "preact/hooks";
import { may } from "../api";
import {
  changeBlocking,
  type KnownList,
  type KnownServices,
  loadOverview,
  type Period,
  serviceName,
  titleOf,
  withHosts,
} from "../blocking";
import { saveEdit } from "../edits";
import { isSame } from "../merging";
import {
  type Clients,
  type Group,
  isOwnRule,
  layerAt,
  type Overview,
  type Rule,
  rulesOf,
  sourceOf,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { texts as editTexts } from "../texts/edits";
import { withScheduleZone } from "../wording";
import { EntryList, usualActions } from "./entries";
import { Field, FormDialog } from "./form_dialog";
import type { Loaded } from "./loading";
import { isConfirmed } from "./question";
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
  const hours = withScheduleZone(`${from}–${to}`) + (from === to ? ` (${words.wholeDay})` : "");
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

type Fields = Partial<Period> & { time_zone: string | null };

/** Add a period to *layer*, or replace the one that was *seen*. *opened* is the state when the form
 * was opened. The request names the old period by its values, so it fails if they have changed again. */
function savePeriod(layer: Clients, opened: Overview, seen: Period | undefined, typed: Fields) {
  const periodsIn = ({ views, devices }: Overview) =>
    [...views, ...devices]
      .find((each) => isSame(sourceOf(each), sourceOf(layer)))
      ?.schedule.map(({ period }) => period) ?? [];
  const isOld = (period: Period) => periodsIn(opened).some((each) => isSame(each, period));
  return saveEdit({
    what: editTexts.what.period,
    labels: { from: words.from, to: words.to, blocked_names: words.sites },
    seen: { ...seen, time_zone: opened.time_zone },
    typed,
    load: async () => {
      const now = await loadOverview();
      // A changed period can only be told from the others if it is the only new one of its kind.
      const added = periodsIn(now).filter(
        (each) => each.block_all === seen?.block_all && !isOld(each),
      );
      const same = periodsIn(now).find((each) => isSame(each, seen));
      const period = same ?? (added.length === 1 ? added[0] : undefined);
      return seen && !period ? undefined : { period, time_zone: now.time_zone };
    },
    fieldsOf: ({ period, time_zone }): Fields => ({ ...period, time_zone }),
    save: ({ time_zone, ...period }, stored) => {
      const body = {
        remove: stored.period ? [stored.period] : [],
        add: [period as Period],
        time_zone: time_zone === stored.time_zone ? null : time_zone,
      };
      return changeBlocking("schedule", body, layer);
    },
  });
}

/** Adds a period, or replaces the *edited* one in one change. */
function PeriodEditor(
  props: Props & { kind: Kind; edited?: Scheduled | undefined; onClose: () => void },
) {
  const { of: group, kind, edited } = props;
  const [all] = useState(props.all);
  const before = edited?.period ?? NEW_PERIODS[kind];
  // A time field cannot show 24:00. As an end, 00:00 means the same.
  const end = before.to === "24:00" ? "00:00" : before.to;
  const isBedtime = kind === "bedtime";
  // Another time zone would move the periods that exist, which are in UTC.
  const hasPeriods = [...all.views, ...all.devices].some(({ schedule }) => schedule.length > 0);
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const submit = async (given: FormData) => {
    const text = (name: string) => String(given.get(name) ?? "").trim();
    const period = {
      from: text("from"),
      to: text("to"),
      days: given.getAll("day").map(String),
      block_all: isBedtime,
      block_lists: [...given.getAll("kept").map(String), text("url") || text("list")].filter(
        Boolean,
      ),
      blocked_names: wordsOf(withHosts(text("names"))),
      blocked_services: wordsOf(text("services")),
    };
    const isNewTime = period.from !== before.from || period.to !== end;
    if (isNewTime && period.from === period.to) {
      const lines = [words.wholeDayMeans(period.from)];
      const question = { title: words.wholeDaySure, lines, yes: words.wholeDayYes };
      if (!(await isConfirmed(question))) return false;
    }
    const layer = edited ? layerAt(group, edited.source) : group;
    const typed = { ...period, time_zone: text("zone") };
    return savePeriod(layer, all, edited?.period, typed).then(props.onChanged);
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
