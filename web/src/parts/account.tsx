// Makes an account or changes one; its token or login link is shown once.
import { useState } from "preact/hooks";
import { ApiError, ask, get, ifUnchanged, me, ONLY_NEW, readsAll, type Account, type Status } from "../api";
import { certbotCredentials } from "../dns_address";
import { t } from "../texts";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";
import { isConfirmed } from "./question";
import { Warnings } from "./warnings";

const { roles } = t.access;
const RULES: Record<string, string> = {
  [roles.certificates]: "allow update on ZONE names _acme-challenge.* types TXT",
  [roles.zone]: "allow read, update on ZONE",
  [roles.zoneViewer]: "allow read on ZONE",
  [roles.server]: "allow transfer on ZONE",
  [roles.parent]: "allow exceptions",
  [roles.viewer]: "allow read",
  [roles.operator]: "allow read, update, apex, create, drop, keys, resolver",
  [roles.administrator]: "allow all",
  [roles.custom]: "",
};

/** Return the role that has exactly these *rules*, and its zone. */
function roleOf(rules: string[]): [role: string, zone: string] {
  const zone = / on ([^\s,]+)/.exec(rules[0] ?? "")?.[1] ?? "";
  const role = Object.keys(RULES).find((each) => RULES[each]?.replace("ZONE", () => zone) === rules.join("\n"));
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
  const [zone, setZone] = useState(firstZone);
  const [secret, setSecret] = useState<Secret>();
  const [warnings, setWarnings] = useState<string[]>([]);
  const [lifetime, setLifetime] = useState(SHORTEST_S);
  const [resetsTotp, setResetsTotp] = useState(false);
  const isMine = account?.name === me.value?.name;
  const { problems, isBusy, run } = useAction();
  const wanted = RULES[role] || rules;
  const hasZone = role !== roles.custom && wanted.includes("ZONE");
  const shownRules = (hasZone ? wanted.replace("ZONE", () => zone.trim()) : wanted).split("\n").filter(Boolean);
  const isEdited = shownRules.join("\n") !== account?.rules.join("\n");
  const path = `/v1/accounts/${encodeURIComponent(name)}`;

  /** Save the rules that the dialog shows. */
  const put = async <T,>(more: object): Promise<T & Saved> => {
    const made = await ask<T & Saved>("PUT", path, { rules: shownRules, ...more }, own?.name === name ? ifUnchanged(own) : ONLY_NEW);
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
        const { accounts } = await get<{ accounts: Account[] }>("/v1/accounts");
        setExisting(accounts.find((each) => [each.name, each.display_name].includes(name.normalize())));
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
            {role !== roles.parent && role !== roles.server && <button class="main" disabled={isBusy}>{t.access.forProgram}</button>}
            {WITH_KEYS.includes(role) && <button id="with-key" class={role === roles.server ? "main" : ""} disabled={isBusy}>{t.access.forServer}</button>}
            {role !== roles.server && (
              <button id="person" class={role === roles.parent ? "main" : ""} disabled={isBusy}>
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
  const copy = () => navigator.clipboard?.writeText(text).then(() => setCopied(true));
  return (
    <Dialog title={title} onClose={onClose}>
      <Warnings of={warnings.map((detail) => ({ detail }))} />
      <p>{help}</p>
      <pre>{text}</pre>
      <button class="main" onClick={copy}>
        {isCopied ? t.copied : t.copy}
      </button>
    </Dialog>
  );
}
