// The identity provider through which people log in, and what its groups may do.
import { useState } from "preact/hooks";
import { ask, get, may, type Setting } from "../api";
import { PROVIDER } from "../provider";
import { saveSettings } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

type Provider = { issuer: string; client_id: string; [key: string]: string | string[] | null };
type Groups = Record<string, string | string[]>;
type Found = { provider: Provider | null; groups: Groups; isFixed: boolean };
type Row = { group: string; role: string; more: string };

const NAMES = ["openid.provider", "openid.groups"];
const { provider: texts, roles } = t.access;
const ROLES = { viewer: roles.viewer, parent: roles.parent, "zone-viewer": roles.zoneViewer, zone: roles.zone, operator: roles.operator, administrator: roles.administrator, "": roles.custom };
const NEW_ROW: Row = { group: "", role: "viewer", more: "" };

async function load(): Promise<Found> {
  const { settings } = await get<{ settings: Setting[] }>("/v1/settings");
  const [provider, groups] = NAMES.map((name) => settings.find((each) => each.name === name));
  return { provider: provider?.value as Provider | null, groups: groups?.value as Groups, isFixed: Boolean(provider?.overridden || groups?.overridden) };
}

function rowsOf(groups: Groups): Row[] {
  return Object.entries(groups).flatMap(([group, all]) =>
    [all].flat().map((text) => {
      const [role = "", ...rest] = text.split(" ");
      return role in ROLES ? { group, role, more: rest.join(" ") } : { group, role: "", more: text };
    }),
  );
}

export function IdentityProvider() {
  const found = useLoad(load, [], "changes");
  const [isOpen, setOpen] = useState(false);
  const [isTried, setTried] = useState(false);
  const { problems, isBusy, run } = useAction();
  const test = () =>
    run(async () => {
      setTried(false);
      await ask("POST", PROVIDER, { origin: location.origin });
      setTried(true);
    });
  const close = () => {
    setOpen(false);
    setTried(false);
    found.reload();
  };
  return (
    <Contents of={found}>
      {(value) => (
        <>
          <h2>{texts.title}</h2>
          <p class="dim provider">{value.isFixed ? texts.fixed : value.provider ? texts.at(value.provider.issuer) : texts.none}</p>
          {value.provider && (
            <table class="accounts" aria-label={texts.groups}>
              <tbody>
                {rowsOf(value.groups).map(({ group, role, more }) => (
                  <tr key={group + role + more}>
                    <td>{group}</td>
                    <td>
                      {ROLES[role as ""]}
                      {more && `: ${more}`}
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          )}
          <div class="tools">
            {may("settings") && !value.isFixed && <button onClick={() => setOpen(true)}>{value.provider ? texts.edit : texts.setUp}</button>}
            {(value.provider || value.isFixed) && <button disabled={isBusy} onClick={test}>{texts.test}</button>}
            {isTried && <span role="status">{texts.answers}</span>}
          </div>
          <Problems of={problems} />
          {isOpen && <Editor {...value} onClose={close} />}
        </>
      )}
    </Contents>
  );
}

function Editor({ onClose, ...current }: Found & { onClose: () => void }) {
  const [{ provider, groups }] = useState(current);
  const [rows, setRows] = useState(provider || rowsOf(groups).length ? rowsOf(groups) : [{ ...NEW_ROW, role: "administrator" }]);
  const { problems, isBusy, run } = useAction();
  const put = async (typed: object) => {
    const seen = { provider, groups };
    await saveSettings({ what: editTexts.what.provider, seen, typed: { ...seen, ...typed } }, "openid.");
    onClose();
  };
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const given = [...new FormData(event.target as HTMLFormElement)].map(([key, value]) => [key, String(value).trim()] as const);
    const filled = given.filter(([, value]) => value).map(([key, value]) => [key, key === "scopes" ? value.split(/[\s,]+/) : value]);
    const wanted: Record<string, string[]> = Object.create(null);
    for (const { group, role, more } of rows) (wanted[group.trim()] ??= []).push(`${role} ${more}`.trim());
    void run(() => put({ provider: Object.fromEntries(filled), groups: wanted }));
  };
  const remove = () => run(async () => (await isConfirmed({ title: texts.removeSure, lines: [texts.removeMeans], yes: t.remove })) && put({ provider: null }));
  const edit = (at: number, part: Partial<Row>) => setRows((now) => now.map((row, each) => (each === at ? { ...row, ...part } : row)));
  const field = (name: keyof typeof texts.fields, placeholder: string, more: object = {}) => (
    <label>
      {texts.fields[name]}
      <input name={name} defaultValue={[provider?.[name] ?? ""].flat().join(" ")} placeholder={placeholder} autocapitalize="none" {...more} />
    </label>
  );
  return (
    <Dialog title={texts.title} onClose={onClose} isWide>
      <form onSubmit={save}>
        <p class="provider">
          {texts.register} <code>{location.origin}/openid</code>
        </p>
        {field("issuer", "https://id.example.com/realms/staff", { type: "url", required: true, autofocus: true })}
        {field("client_id", "dns-node", { required: true })}
        {field("password", provider ? texts.unchanged : "", { type: "password", autocomplete: "new-password" })}
        <b>{texts.groups}</b>
        {rows.map(({ group, role, more }, at) => (
          <div class="group-row" key={at}>
            <input aria-label={texts.group} placeholder={texts.group} required value={group} onInput={(event) => edit(at, { group: event.currentTarget.value })} />
            <select aria-label={t.access.role} value={role} onChange={(event) => edit(at, { role: event.currentTarget.value, more: "" })}>
              {Object.entries(ROLES).map(([value, label]) => (
                <option key={value} value={value}>{label}</option>
              ))}
            </select>
            {/^(zone|$)/.test(role) && (
              <input aria-label={role ? t.access.zone : t.access.rules} placeholder={role ? "example.com" : "allow read"} required value={more} onInput={(event) => edit(at, { more: event.currentTarget.value })} />
            )}
            <button type="button" class="quiet" aria-label={`${t.remove} ${group}`} onClick={() => setRows(rows.filter((_, each) => each !== at))}>
              ×
            </button>
          </div>
        ))}
        <div>
          <button type="button" onClick={() => setRows([...rows, NEW_ROW])}>{texts.addGroup}</button>
        </div>
        <details class="provider">
          <summary>{t.more}</summary>
          {field("label", "")}
          {field("scopes", "profile")}
          {field("name_claim", "preferred_username")}
          {field("groups_claim", "groups")}
        </details>
        <Problems of={problems} />
        <div class="tools">
          <button class="main" disabled={isBusy}>{t.save}</button>
          {provider && <button type="button" class="danger" disabled={isBusy} onClick={remove}>{texts.remove}</button>}
        </div>
      </form>
    </Dialog>
  );
}
