// The certificate that the cluster gets and renews by itself.
import { useEffect, useState } from "preact/hooks";
import { ask, get, ifUnchanged, may } from "../api";
import { saveEdit } from "../edits";
import type { components } from "../openapi";
import { t } from "../texts";
import { texts } from "../texts/certificate";
import { texts as editTexts } from "../texts/edits";
import { readable } from "../wording";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";

type Status = components["schemas"]["CertificateStatus"];
type Settings = components["schemas"]["CertificateSettings"];

const PATH = "/v1/certificate";
const ORDERING_POLL_MS = 2000;
const POLL_MS = 30_000;
const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";
const AUTHORITIES = new Map<string, string>([
  [LETS_ENCRYPT, texts.authorities.letsEncrypt],
  ["https://acme-staging-v02.api.letsencrypt.org/directory", texts.authorities.staging],
  ["", texts.authorities.other],
]);

export function Certificate() {
  const found = useLoad(() => get<Status>(PATH), [], "changes");
  const [isOpen, setOpen] = useState(false);
  const { problems, isBusy, run } = useAction();
  const state = found.value?.state;
  useEffect(() => {
    const timer = setInterval(found.reload, state === "ordering" ? ORDERING_POLL_MS : POLL_MS);
    return () => clearInterval(timer);
  }, [state]);
  const renew = () => run(() => ask("POST", `${PATH}/renew`).then(found.reload));
  const turnOff = () =>
    run(async () => {
      const question = {
        title: texts.turnOffSure,
        lines: [texts.turnOffMeans],
        yes: texts.turnOff,
      };
      if (await isConfirmed(question)) await ask("DELETE", PATH).then(found.reload);
    });
  const close = () => {
    setOpen(false);
    found.reload();
  };
  return (
    <section aria-label={texts.title}>
      <h2>{texts.title}</h2>
      <Contents of={found}>
        {(status) => (
          <>
            <Summary of={status} />
            {may("settings") && (
              <div class="tools">
                {!status.overridden && (
                  <button type="button" onClick={() => setOpen(true)}>
                    {status.settings ? texts.edit : texts.setUp}
                  </button>
                )}
                {status.settings && (
                  <button type="button" disabled={isBusy || state === "ordering"} onClick={renew}>
                    {texts.renew}
                  </button>
                )}
                {status.settings && !status.overridden && (
                  <button type="button" class="quiet" disabled={isBusy} onClick={turnOff}>
                    {texts.turnOff}
                  </button>
                )}
              </div>
            )}
            <Problems of={problems} />
            {isOpen && <Editor of={status.settings ?? undefined} onClose={close} />}
          </>
        )}
      </Contents>
    </section>
  );
}

function Summary({ of: status }: { of: Status }) {
  const { state, settings, certificate, next_order_at_ms: next } = status;
  if (!settings) return <p class="dim">{texts.help}</p>;
  const lines = [
    certificate &&
      texts.issued(
        certificate.names.join(", "),
        certificate.issuer,
        time(certificate.expires_at_ms),
      ),
    state === "ordering" && texts.ordering(settings.names.join(", ")),
    next && (state === "valid" ? texts.renewal : texts.retry)(time(next)),
    status.overridden && texts.fixed,
  ];
  const warnings = [
    ...(status.problem ? [texts.failed(status.problem)] : []),
    ...(status.warnings ?? []),
  ];
  return (
    <div role="status">
      <p>{lines.filter(Boolean).join(" ")}</p>
      {warnings.map(readable).map((text) => (
        <p class="warning" key={text}>
          {text.charAt(0).toUpperCase() + text.slice(1)}
        </p>
      ))}
    </div>
  );
}

/** The field for the ACME directory, and a choice of authorities that fills it in. */
function Authority({ initial }: { initial: string }) {
  const [directory, setDirectory] = useState(initial);
  const [label, hint] = texts.fields.directory;
  return (
    <>
      <label>
        {texts.authority}
        <select
          value={AUTHORITIES.has(directory) ? directory : ""}
          onChange={(event) => setDirectory(event.currentTarget.value)}
        >
          {[...AUTHORITIES].map(([url, name]) => (
            <option key={url} value={url}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <label>
        {label}
        <input
          name="directory"
          type="url"
          required
          value={directory}
          placeholder={hint}
          onInput={(event) => setDirectory(event.currentTarget.value)}
        />
      </label>
    </>
  );
}

const LABELS = Object.fromEntries(
  Object.entries(texts.fields).map(([key, [label]]) => [key, label]),
);

const saveChanges = (seen: Settings | undefined, typed: object): Promise<void> =>
  saveEdit({
    what: editTexts.what.certificate,
    labels: LABELS,
    seen: seen ?? {},
    typed,
    load: async () => {
      const { settings, version } = await get<Status>(PATH);
      return seen && !settings ? undefined : { settings, version };
    },
    fieldsOf: ({ settings }) => settings ?? {},
    save: (fields, stored) => ask("PUT", PATH, fields, ifUnchanged(stored)),
  });

function Editor({ of: current, onClose }: { of: Settings | undefined; onClose: () => void }) {
  const [settings] = useState(current);
  const { problems, isBusy, run } = useAction();
  const account = settings?.external_account;
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const value = (name: keyof typeof texts.fields) => String(form.get(name)).trim() || null;
    const [key_id, password] = [value("key_id"), value("password")];
    const body = {
      names:
        value("names")
          ?.split(/[\s,]+/)
          .filter(Boolean) ?? [],
      directory: value("directory"),
      email: value("email"),
      profile: value("profile"),
      alias: value("alias"),
      external_account:
        key_id || password ? { key_id: key_id ?? "", password: password ?? undefined } : null,
    };
    void run(() => saveChanges(settings, body).then(onClose));
  };
  const field = (name: keyof typeof texts.fields, value?: string | null, more: object = {}) => (
    <label>
      {texts.fields[name][0]}
      <input
        name={name}
        defaultValue={value ?? ""}
        placeholder={texts.fields[name][1]}
        autocapitalize="none"
        {...more}
      />
    </label>
  );
  return (
    <Dialog title={texts.title} onClose={onClose} isWide>
      <form onSubmit={save}>
        {field("names", settings?.names.join(" "), { required: true, autofocus: true })}
        <Authority initial={settings?.directory ?? LETS_ENCRYPT} />
        {field("email", settings?.email, { type: "email" })}
        <details class="provider" open={Boolean(account || settings?.profile || settings?.alias)}>
          <summary>{t.more}</summary>
          {field("profile", settings?.profile)}
          {field("alias", settings?.alias)}
          {field("key_id", account?.key_id)}
          {field("password", "", {
            type: "password",
            autocomplete: "new-password",
            placeholder: account ? texts.unchanged : "",
          })}
        </details>
        <p class="dim">{texts.terms}</p>
        <Problems of={problems} />
        <div class="tools">
          <button type="submit" class="main" disabled={isBusy}>
            {t.save}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
