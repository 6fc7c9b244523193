// The open logins of one account or of all, and the buttons that end them.
import { useState } from "preact/hooks";
import { ask, get, me } from "../api";
import type { components } from "../openapi";
import { texts } from "../texts/logins";
import { time } from "../times";
import { type Column, EntryList } from "./entries";
import { useAction, useLoad } from "./loading";
import { logOut } from "./login";

type Login = components["schemas"]["OpenLogin"];

const timeColumn = (head: string, key: "began_ms" | "used_ms" | "until_ms"): Column<Login> => ({
  head,
  kind: "labelled",
  cell: (login) => time(login[key]),
});

/** The logins of *account*, or of everybody. */
export function Logins({ account }: { account?: string | undefined }) {
  const found = useLoad(
    () => get<{ logins: Login[] }>("/v1/logins", { account }),
    [me.value],
    "state",
  );
  const { problems, isBusy, run } = useAction();
  const end = ({ account: name, id, is_current }: Login) =>
    is_current
      ? logOut()
      : ask("DELETE", `/v1/accounts/${encodeURIComponent(name)}/logins/${id}`).finally(
          found.reload,
        );
  const browserOf = (login: Login) => login.browser || texts.unknownBrowser;
  const labelOf = (login: Login) => `${login.display_name}, ${browserOf(login)}, ${login.address}`;
  return (
    <EntryList<Login>
      class="logins"
      title={texts.title}
      of={found.value?.logins}
      problems={[...found.problems, ...problems]}
      labelOf={labelOf}
      keyOf={({ id }) => id}
      columns={[
        !account && { head: texts.account, cell: (login) => <b>{login.display_name}</b> },
        {
          head: texts.browser,
          cell: (login) => (
            <>
              {browserOf(login)} {login.is_current && <span class="badge">{texts.current}</span>}
            </>
          ),
        },
        { head: texts.address, kind: "labelled", cell: (login) => login.address },
        timeColumn(texts.began, "began_ms"),
        timeColumn(texts.used, "used_ms"),
        timeColumn(texts.until, "until_ms"),
        {
          head: texts.end,
          cell: (login) => (
            <button
              type="button"
              disabled={isBusy}
              aria-label={`${texts.end}: ${labelOf(login)}`}
              onClick={() => run(() => end(login))}
            >
              {texts.end}
            </button>
          ),
        },
      ]}
    />
  );
}

/** Everybody's logins, which are loaded on request. */
export function AllLogins() {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{texts.ofEverybody}</summary>
      {isOpen && <Logins />}
    </details>
  );
}
