// The filters above a list of changes: one name, a period, an author, and whether automatic changes are shown.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError, download } from "../api";
import { readRecords, shownName } from "../reading";
import { link, parameters } from "../route";
import { texts } from "../texts/history";
import { fieldTime } from "../times";
import { Problems, useAction } from "./loading";

/** The choice holds for all lists, until the page is loaded again. */
export const showsAutomatic = signal(false);

/** A period, as two times in UTC, and an author. */
export type Origin = Partial<Record<"since" | "until" | "account", string | undefined>>;

const queryOf = (values: Record<string, string | undefined>) =>
  String(
    new URLSearchParams(
      Object.entries(values).filter((each): each is [string, string] => Boolean(each[1])),
    ),
  );

/** Return the address of the changes of a zone or of all zones, or of one `name` in them. */
export function historyLink(zone: string | undefined, name = "", origin: Origin = {}): string {
  const list = zone ? link("zones", zone, "history") : link("activity", "changes");
  const query = queryOf({ name, ...origin });
  return query ? `${list}?${query}` : list;
}

/** Return the period and the author that the address asks for. */
export function chosenOrigin(): Origin {
  const { since, until, account } = parameters.value;
  return { since, until, account };
}

/** Return the API's parameters for the filters. An account's changes may all be automatic. */
export function selection(zone: string | undefined, name: string | undefined) {
  const origin = chosenOrigin();
  const automatic = String(showsAutomatic.value || Boolean(origin.account));
  return { zone, [zone ? "name" : "entry"]: name, ...origin, automatic };
}

/** Return the absolute name that `text` means in `zone`. */
async function readName(zone: string, text: string): Promise<string> {
  const { name, problems } = await readRecords(zone, { name: text, type: "TXT", values: [] });
  if (!name) throw new ApiError(422, problems);
  return name;
}

type Props = { zone: string | undefined; name: string | undefined; children?: ComponentChildren };

function OriginFields({ zone, name }: Props) {
  const { problems, isBusy, run } = useAction();
  const origin = chosenOrigin();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    const timeOf = (key: string, ms: number) =>
      fields.get(key) ? new Date(Date.parse(String(fields.get(key))) + ms).toJSON() : "";
    location.hash = historyLink(zone, name, {
      since: timeOf("since", 0),
      until: timeOf("until", 59_999), // The whole minute is included.
      account: String(fields.get("account")).trim(),
    });
  };
  // An export for an audit must not depend on what the list hides by default.
  const query = queryOf({ ...selection(zone, name), automatic: undefined });
  return (
    <>
      <form class="row-form history-origin" onSubmit={submit}>
        {(["since", "until"] as const).map((key) => (
          <label key={key}>
            {texts[key]}
            <input name={key} type="datetime-local" defaultValue={fieldTime(origin[key])} />
          </label>
        ))}
        <label>
          {texts.account}
          <input name="account" autocapitalize="none" defaultValue={origin.account ?? ""} />
        </label>
        <button type="submit">{texts.apply}</button>
        {["csv", "json"].map((format) => (
          <button
            key={format}
            type="button"
            class="quiet"
            title={texts.exportMeans}
            disabled={isBusy}
            onClick={() =>
              run(() => download(`/v1/history/${format}?${query}`, `history.${format}`))
            }
          >
            {texts.exportAs(format)}
          </button>
        ))}
      </form>
      <Problems of={problems} />
    </>
  );
}

export function HistoryFilter({ zone, name, children }: Props) {
  const origin = chosenOrigin();
  const [isOpen, setOpen] = useState(false);
  const isFiltered = Boolean(queryOf(origin));
  const { problems, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const text = String(new FormData(event.target as HTMLFormElement).get("name")).trim();
    void run(async () => {
      location.hash = historyLink(zone, zone ? await readName(zone, text) : text, origin);
    });
  };
  return (
    <>
      <div class="history-filter">
        {name ? (
          <>
            <h2>{texts.titleOf(shownName(name))}</h2>
            <a href={historyLink(zone, "", origin)}>{texts.allNames}</a>
          </>
        ) : (
          <form class="row-form" onSubmit={submit}>
            <label>
              {texts.name}
              <input
                name="name"
                required
                autocapitalize="none"
                placeholder={texts.nameHint(Boolean(zone))}
              />
            </label>
            <button type="submit">{texts.filter}</button>
          </form>
        )}
        {children}
        {isFiltered ? (
          <a href={historyLink(zone, name)}>{texts.anyOrigin}</a>
        ) : (
          <button
            type="button"
            class="quiet"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {texts.more}
          </button>
        )}
        <label class="automatic" title={texts.automaticMeans}>
          <input
            type="checkbox"
            checked={showsAutomatic.value}
            onChange={(event) => {
              showsAutomatic.value = event.currentTarget.checked;
            }}
          />
          {texts.automatic}
        </label>
      </div>
      {(isOpen || isFiltered) && <OriginFields key={queryOf(origin)} zone={zone} name={name} />}
      <Problems of={problems} />
    </>
  );
}
