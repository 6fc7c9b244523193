// The filters above a list of changes: one name, and whether automatic changes are shown.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { ApiError } from "../api";
import { readRecords, shownName } from "../reading";
import { link } from "../route";
import { texts } from "../texts/history";
import { Problems, useAction } from "./loading";

/** The choice holds for all lists, until the page is loaded again. */
export const showsAutomatic = signal(false);

/** Return the address of the changes of a zone or of all zones, or of one `name` in them. */
export function historyLink(zone: string | undefined, name = ""): string {
  const list = zone ? link("zones", zone, "history") : link("activity", "changes");
  return name ? `${list}?${new URLSearchParams({ name })}` : list;
}

/** Return the absolute name that `text` means in `zone`. */
async function readName(zone: string, text: string): Promise<string> {
  const { name, problems } = await readRecords(zone, { name: text, type: "TXT", values: [] });
  if (!name) throw new ApiError(422, problems);
  return name;
}

type Props = { zone: string | undefined; name: string | undefined; children?: ComponentChildren };

export function HistoryFilter({ zone, name, children }: Props) {
  const { problems, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const text = String(new FormData(event.target as HTMLFormElement).get("name")).trim();
    void run(async () => {
      location.hash = historyLink(zone, zone ? await readName(zone, text) : text);
    });
  };
  return (
    <>
      <div class="history-filter">
        {name ? (
          <>
            <h2>{texts.titleOf(shownName(name))}</h2>
            <a href={historyLink(zone)}>{texts.allNames}</a>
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
      <Problems of={problems} />
    </>
  );
}
