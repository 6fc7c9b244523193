// Makes an account or changes one; its token or login link is shown once.
import { useRef, useState } from "preact/hooks";
import { ApiError, ask, get, ifUnchanged, me, ONLY_NEW, readsAll, type Account, type Device, type Status } from "../api";
import { copyText } from "../clipboard";
import { certbotCredentials } from "../dns_address";
import { confirmOverwriting } from "../edits";
import { changedKeys } from "../merging";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { Dialog } from "./dialog";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { Warnings } from "./warnings";

const { roles } = t.access;
const RULES: Record<string, string> = {
  [roles.certificates]: "allow update on ZONE names _acme-challenge.* types TXT",
  [roles.zone]: "allow read, update on ZONE",
  [roles.zoneViewer]: "allow read on ZONE",
  [roles.server]: "allow transfer on ZONE",
  [roles.parent]: "allow exceptions",
  [roles.pauser]: "allow pause",
  [roles.devicePauser]: "allow pause devices DEVICE",
  [roles.viewer]: "allow read",
  [roles.operator]: "allow read, update, apex, create, drop, keys, resolver",
  [roles.administrator]: "allow all",
  [roles.custom]: "",
};

const PARAMETER = /ZONE|DEVICE/;
const OF_FAMILY = [roles.parent, roles.pauser, roles.devicePauser];

/** Return the *name* of a device as one word of a rule. */
const deviceWord = (name: string): string =>
  name.replace(/[\s,;%"]/g, encodeURIComponent).replace(/^(?=(on|names|types|from|until|through|devices|principals)$)./i, (first) => `%${first.charCodeAt(0).toString(16).toUpperCase()}`);

/** Chooses a device. The *word* and the values are written as in a rule. */
function DeviceChoice({ word, onChange }: { word: string; onChange: (word: string) => void }) {
  const found = useLoad(() => get<{ devices: Device[] }>("/v1/devices"), []);
  const names = new Map(found.value?.devices.map(({ name }) => [deviceWord(name), name]));
  if (!names.has(word)) names.set(word, word);
  return (
    <label>
      {t.access.device}
      <select required value={word} onChange={(event) => onChange(event.currentTarget.value)}>
        {[...names].map(([value, name]) => <option key={value} value={value}>{name}</option>)}
      </select>
      <Problems of={found.problems} />
    </label>
  );
}

/** Return the role that has exactly these *rules*, and its zone or device. */
function roleOf(rules: string[]): [role: string, zone: string] {
  const zone = / (?:on|devices) ([^\s,]+)/.exec(rules[0] ?? "")?.[1] ?? "";
  const role = Object.keys(RULES).find((each) => RULES[each]?.replace(PARAMETER, () => zone) === rules.join("\n"));
  return [role ?? roles.custom, zone];
}

/** The roles of programs that send dynamic updates or transfer zones. */
const WITH_KEYS = [roles.certificates, roles.zone, roles.server, roles.custom];

const SHORTEST_S = "600";

type Secret = { title: string; help: string; text: string };

type Saved = Pick<Account, "version"> & { warnings: string[] };

type Props = { of?: Account; onClose: () => void; onEdit: (account: Account) => void };

export function AccountDialog({ of: account, onClose, onEdit }: Props) {
  const [firstRole, firstZone] = account ? roleOf(account.rules) : [roles.certificates, ""];
  const [role, setRole] = useState(firstRole);
  const [rules, setRules] = useState(account?.rules.join("\n") ?? "");
  const [typed, setTyped] = useState(account?.display_name ?? "");
  const name = typed.trim().toLowerCase();
  // Somebody else's account of this name must not be replaced; the one that was loaded or saved here may be.
  const [own, setOwn] = useState(account && { name, version: account.version });
  const [existing, setExisting] = useState<Account>();
  const [zone, setZone] = useState(firstRole === roles.devicePauser ? "" : firstZone);
  const [device, setDevice] = useState(firstRole === roles.devicePauser ? firstZone : "");
  const [secret, setSecret] = useState<Secret>();
  const [warnings, setWarnings] = useState<string[]>([]);
  const [lifetime, setLifetime] = useState(SHORTEST_S);
  const [resetsTotp, setResetsTotp] = useState(false);
  const isMine = account?.name === me.value?.name;
  const { problems, isBusy, run } = useAction();
  const wanted = RULES[role] || rules;
  const hasZone = role !== roles.custom && wanted.includes("ZONE");
  const shownRules = (role === roles.custom ? wanted : wanted.replace(PARAMETER, () => (hasZone ? zone.trim() : device))).split("\n").filter(Boolean);
  const isEdited = shownRules.join("\n") !== account?.rules.join("\n");
  const path = `/v1/accounts/${encodeURIComponent(name)}`;

  const findAccount = async () => (await get<{ accounts: Account[] }>("/v1/accounts")).accounts.find((each) => [each.name, each.display_name].includes(name.normalize()));
  /** Save the rules that the dialog shows. */
  const put = async <T,>(more: object): Promise<T & Saved> => {
    const send = (headers: Record<string, string>) => ask<T & Saved>("PUT", path, { rules: shownRules, ...more }, headers);
    const made = await send(own?.name === name ? ifUnchanged(own) : ONLY_NEW).catch(async (error) => {
      // Without new rules, there is no input to keep. Any change of an account matters, also one of its secrets.
      const now = account && isEdited && error instanceof ApiError && error.status === 412 && (await findAccount());
      if (!now) throw error;
      const [seen, stored] = [{ rules: account.rules }, { rules: now.rules }];
      await confirmOverwriting({ what: editTexts.what.account(name), seen }, stored, changedKeys(seen, stored));
      return send(ifUnchanged(now));
    });
    setOwn({ name, version: made.version });
    setWarnings(made.warnings);
    return made;
  };
  /** Run *action*. If somebody else's account or change is in the way, offer to open that. */
  const attempt = async (action: () => Promise<void>) => {
    setExisting(undefined);
    try {
      await action();
    } catch (error) {
      if (error instanceof ApiError && error.status === 412) {
        setExisting(await findAccount());
      }
      throw error;
    }
  };
  const save = async (token: boolean) => {
    const made = await put<{ token: string | null }>({ token });
    if (made.token) setSecret({ title: t.access.token, help: t.access.tokenHelp, text: made.token });
  };
  const renew = async () => {
    const question = { title: t.access.newTokenSure(name), lines: [t.access.newTokenMeans], yes: t.access.newToken };
    if (!account?.has_token || (await isConfirmed(question))) await save(true);
  };
  const share = async () => {
    const question = { title: t.access.newKeySure(name), lines: [t.access.newKeyMeans], yes: t.access.newKey };
    if (account?.has_tsig && !(await isConfirmed(question))) return;
    const isForCertbot = role === roles.certificates;
    // This comes first: after the key is made, no failure may keep it from being shown.
    const status = isForCertbot && readsAll() ? await get<Status>("/v1/status") : undefined;
    const { tsig } = await put<{ tsig: string }>({ tsig: "" });
    if (isForCertbot) return setSecret({ title: t.access.tsig, help: t.access.certbotHelp, text: certbotCredentials(status, tsig) });
    const [algorithm, key, text] = tsig.split(":");
    setSecret({ title: t.access.tsig, help: t.access.tsigHelp, text: `key "${key}" { algorithm ${algorithm}; secret "${text}"; };` });
  };
  const linkTo = async (screen: string, query: string) => {
    const saved = account && !isEdited && own?.version === account.version ? account : await put({ token: false });
    const { link } = await ask<{ link: string }>("POST", `${path}/login-link${query}`, undefined, ifUnchanged(saved));
    return `${location.origin}/#/${screen}/${link}`;
  };
  const lasts = t.access.lifetimes[lifetime] ?? "";
  const invite = async () => {
    // The plain link also works while the cluster is being upgraded.
    const text = await linkTo("login", lifetime === SHORTEST_S ? "" : `?valid_s=${lifetime}`);
    setSecret({ title: t.access.link, help: t.access.linkHelp(name, lasts), text });
  };
  const reset = async () => {
    const text = await linkTo("reset", `?valid_s=${lifetime}&reset_password=true&reset_totp=${resetsTotp}`);
    setSecret({ title: t.access.reset, help: t.access.resetHelp(name, lasts), text });
  };
  const finish = async () => {
    // Saving the rules of another nameserver must not replace its key.
    if (role === roles.server && !(account?.has_tsig && firstRole === role)) return share();
    await save(!account);
    if (account) onClose();
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const chosen = { person: invite, reset, token: renew, "with-key": share }[event.submitter?.id ?? ""];
    void run(() => attempt(chosen ?? finish));
  };

  if (secret) return <SecretDialog {...secret} warnings={warnings} onClose={onClose} />;
  return (
    <Dialog title={account ? name : t.access.new} onClose={onClose}>
      <form onSubmit={submit}>
        {!account && (
          <label>
            {t.access.name}
            <input value={typed} required autofocus autocapitalize="none" onInput={(event) => setTyped(event.currentTarget.value)} />
          </label>
        )}
        <label>
          {t.access.role}
          <select value={role} onChange={(event) => setRole(event.currentTarget.value)}>
            {Object.keys(RULES).map((each) => (
              <option key={each}>{each}</option>
            ))}
          </select>
        </label>
        {hasZone && (
          <label>
            {t.access.zone}
            <input value={zone} placeholder="example.com" required onInput={(event) => setZone(event.currentTarget.value)} />
          </label>
        )}
        {role === roles.devicePauser && <DeviceChoice word={device} onChange={setDevice} />}
        {role === roles.custom && (
          <label>
            {t.access.rules} <small>{t.access.rulesHint}</small>
            <textarea rows={4} required value={rules} placeholder="allow read" onInput={(event) => setRules(event.currentTarget.value)} />
          </label>
        )}
        {!isMine && (account || role !== roles.server) && (
          <label>
            {t.access.lifetime}
            <select value={lifetime} onChange={(event) => setLifetime(event.currentTarget.value)}>
              {Object.entries(t.access.lifetimes).map(([seconds, label]) => (
                <option key={seconds} value={seconds}>{label}</option>
              ))}
            </select>
          </label>
        )}
        {!isMine && account?.has_totp && (
          <label>
            <input type="checkbox" checked={resetsTotp} onChange={(event) => setResetsTotp(event.currentTarget.checked)} />
            {t.access.resetTotp}
          </label>
        )}
        {!account && role === roles.certificates && <small>{t.access.whichSecret}</small>}
        {account && isEdited && <small>{t.access.savesRules}</small>}
        <Problems of={problems} />
        {existing && (
          <button type="button" onClick={() => onEdit(existing)}>
            {account ? t.access.loadAgain : t.access.editExisting(name)}
          </button>
        )}
        {account ? (
          <div class="tools">
            <button class="main" disabled={isBusy}>
              {t.save}
            </button>
            <button id="person" disabled={isBusy}>
              {t.access.link}
            </button>
            {!isMine && (account.has_password || account.has_totp) && (
              <button id="reset" disabled={isBusy}>{t.access.reset}</button>
            )}
            <button id="token" disabled={isBusy}>
              {t.access.newToken}
            </button>
            {(account.has_tsig || WITH_KEYS.includes(role)) && <button id="with-key" disabled={isBusy}>{t.access.newKey}</button>}
          </div>
        ) : (
          <div class="tools">
            {role !== roles.parent && role !== roles.server && <button class={OF_FAMILY.includes(role) ? "" : "main"} disabled={isBusy}>{t.access.forProgram}</button>}
            {WITH_KEYS.includes(role) && <button id="with-key" class={role === roles.server ? "main" : ""} disabled={isBusy}>{t.access.forServer}</button>}
            {role !== roles.server && (
              <button id="person" class={OF_FAMILY.includes(role) ? "main" : ""} disabled={isBusy}>
                {t.access.forPerson}
              </button>
            )}
          </div>
        )}
      </form>
    </Dialog>
  );
}

export function SecretDialog({ title, help, text, warnings, onClose }: Secret & { warnings: string[]; onClose: () => void }) {
  const [isCopied, setCopied] = useState(false);
  const shown = useRef<HTMLPreElement>(null);
  const copy = async () => setCopied(await copyText(text, shown.current!));
  return (
    <Dialog title={title} onClose={onClose}>
      <Warnings of={warnings.map((detail) => ({ detail }))} />
      <p>{help}</p>
      <pre ref={shown}>{text}</pre>
      <button class="main" onClick={copy}>
        {isCopied ? t.copied : t.copy}
      </button>
    </Dialog>
  );
}
