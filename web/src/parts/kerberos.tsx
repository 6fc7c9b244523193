// Whether this node accepts updates with Kerberos, and a form for the most common rule.
import { useState } from "preact/hooks";
import { ask, get, ONLY_NEW } from "../api";
import type { components } from "../openapi";
import { t } from "../texts";
import { texts } from "../texts/kerberos";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";

type Found = components["schemas"]["Kerberos"];

/** *onAccount* is called when an account has been created. */
export function Kerberos({ onAccount }: { onAccount: () => void }) {
  const found = useLoad(() => get<Found>("/v1/kerberos"), [], "changes");
  const [isOpen, setOpen] = useState(false);
  const finish = () => {
    setOpen(false);
    found.reload();
    onAccount();
  };
  return (
    <Contents of={found}>
      {({ keytab, keys, problem, warnings }) => (
        <>
          <h2>{texts.title}</h2>
          <Problems
            of={[...(problem ? [problem] : []), ...warnings].map((detail) => ({ detail }))}
          />
          {!problem && <p class="dim provider">{keytab ? texts.keytab(keytab) : texts.none}</p>}
          {keys.length > 0 && (
            <>
              <table class="accounts" aria-label={texts.keys}>
                <tbody>
                  {keys.map(({ principal, version }) => (
                    <tr key={`${principal} ${version}`}>
                      <td>{principal}</td>
                      <td>{texts.version(version)}</td>
                    </tr>
                  ))}
                </tbody>
              </table>
              <div class="tools">
                <button type="button" onClick={() => setOpen(true)}>
                  {texts.allow}
                </button>
              </div>
            </>
          )}
          {isOpen && (
            <MachinesDialog
              realm={keys[0]?.principal.split("@").pop() ?? ""}
              onClose={() => setOpen(false)}
              onSaved={finish}
            />
          )}
        </>
      )}
    </Contents>
  );
}

function MachinesDialog({
  realm,
  onClose,
  onSaved,
}: {
  realm: string;
  onClose: () => void;
  onSaved: () => void;
}) {
  const { problems, isBusy, run } = useAction();
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const given = (name: string) => String(form.get(name));
    const rule = `allow update on ${given("zone")} names self types A, AAAA principals host/*@${given("realm")}, *$@${given("realm")}`;
    void run(async () => {
      await ask(
        "PUT",
        `/v1/accounts/${encodeURIComponent(given("account"))}`,
        { rules: [rule] },
        ONLY_NEW,
      );
      onSaved();
    });
  };
  const field = (name: keyof typeof texts.fields, value: string) => (
    <label>
      {texts.fields[name][0]}
      <input
        name={name}
        defaultValue={value}
        placeholder={texts.fields[name][1]}
        pattern="[^\s,;]+"
        autocapitalize="none"
        required
      />
    </label>
  );
  return (
    <Dialog title={texts.allow} onClose={onClose}>
      <form onSubmit={save}>
        <p>{texts.means}</p>
        {field("zone", realm.toLowerCase())}
        {field("realm", realm)}
        {field("account", "machines")}
        <Problems of={problems} />
        <div class="tools">
          <button type="submit" class="main" disabled={isBusy}>
            {t.create}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
