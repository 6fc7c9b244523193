import { useRef, useState } from "preact/hooks";
import { ask, begin, findMe, get, ifUnchanged, may, me, readsAll, type Account, type Problem } from "../api";
import { AccountDialog, SecretDialog } from "../parts/account";
import { Kerberos } from "../parts/kerberos";
import { Contents, Problems, problemsOf, useAction, useLoad } from "../parts/loading";
import { AllLogins, Logins } from "../parts/logins";
import { RowMenu } from "../parts/menu";
import { IdentityProvider } from "../parts/provider";
import { QrCode } from "../parts/qr_code";
import { isConfirmed } from "../parts/question";
import { Warnings } from "../parts/warnings";
import { route } from "../route";
import { t } from "../texts";

export function Access() {
  const isForAll = may("accounts") && route.value[1] !== "mine";
  return (
    <section class="screen scroll">
      {isForAll ? <Accounts /> : <header><h1>{t.access.mine}</h1></header>}
      {isForAll && <AllLogins />}
      {isForAll && readsAll() && <IdentityProvider />}
      {isForAll && <h2>{t.access.mine}</h2>}
      {me.value?.has_provider ? <MyRights /> : <MyAccount />}
      {!isForAll && <Logins account={me.value?.name} />}
    </section>
  );
}

function Accounts() {
  const found = useLoad(() => get<{ accounts: Account[] }>("/v1/accounts"), [me.value], "changes");
  const warnings = useLoad(() => get<{ warnings: Record<string, string[]> }>("/v1/account-warnings"), [found.value]).value?.warnings;
  const [opened, setOpened] = useState<Account | "new">();
  const { problems, run } = useAction();
  const remove = ({ name, display_name, has_provider, version }: Account) =>
    run(async () => {
      const own = name === me.value?.name ? [t.access.deleteOwn] : [];
      if (!(await isConfirmed({ title: t.access.deleteSure(display_name || name), lines: [...own, has_provider ? t.access.deletePerson : t.access.deleteMeans], yes: t.remove }))) return;
      await ask("DELETE", `/v1/accounts/${encodeURIComponent(name)}`, undefined, ifUnchanged({ version })).finally(found.reload);
    });
  const close = () => {
    setOpened(undefined);
    found.reload();
  };
  return (
    <>
      <header>
        <h1>{t.access.title}</h1>
        <button class="main" onClick={() => setOpened("new")}>
          {t.access.new}
        </button>
      </header>
      <Problems of={problems} />
      <Contents of={found}>
        {({ accounts }) => (
          <table class="entry-table">
            <thead>
              <tr>
                <th>{t.access.name}</th>
                <th>{t.access.rules}</th>
                <th>{t.access.logsInWith}</th>
                <th><span class="only-read">{t.actions}</span></th>
              </tr>
            </thead>
            <tbody>
              {accounts.map((account) => (
                <tr key={account.name}>
                  <td><b>{account.display_name}</b></td>
                  <td>
                    {account.rules.map((rule) => (
                      <code key={rule}>{rule}</code>
                    ))}
                    {!account.rules.length && <span class="dim">{t.access.noGroup}</span>}
                    {warnings && Object.hasOwn(warnings, account.name) && <Warnings of={warnings[account.name]!.map((detail) => ({ detail }))} />}
                  </td>
                  <td>
                    {account.has_provider && <span class="badge">{t.access.hasProvider}</span>}
                    {account.has_password && <span class="badge">{t.access.hasPassword}</span>}{" "}
                    {account.has_totp && <span class="badge">{t.access.hasTotp}</span>}{" "}
                    {account.has_token && <span class="badge">{t.access.hasToken}</span>}{" "}
                    {account.has_tsig && <span class="badge">{t.access.hasTsig}</span>}
                  </td>
                  <td class="menu">
                    <RowMenu label={account.display_name} of={[!account.has_provider && { label: t.edit, run: () => setOpened(account) }, { label: t.remove, isDangerous: true, run: () => remove(account) }]} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Contents>
      <Kerberos onAccount={found.reload} />
      {opened && (
        <AccountDialog key={opened === "new" ? "" : `${opened.name} ${opened.version}`} {...(opened === "new" ? {} : { of: opened })} onClose={close} onEdit={setOpened} />
      )}
    </>
  );
}

function MyRights() {
  return (
    <>
      <p class="dim">{t.access.byProvider}</p>
      <pre>{me.value?.rules.join("\n")}</pre>
    </>
  );
}

function MyAccount() {
  const [problems, setProblems] = useState<Problem[]>([]);
  const [told, setTold] = useState("");
  const [offer, setOffer] = useState<{ secret: string; uri: string }>();
  const isBusy = useRef(false);
  const attempt = async (action: () => Promise<unknown>) => {
    if (isBusy.current) return;
    isBusy.current = true;
    setTold("");
    try {
      await action();
      await findMe();
      setProblems([]);
      setTold(t.access.changed);
    } catch (error) {
      setProblems(problemsOf(error));
    } finally {
      isBusy.current = false;
    }
  };
  const change = (event: SubmitEvent, path: string, more: object = {}) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = Object.fromEntries(new FormData(form));
    // A new password comes with a new session.
    const action = path.endsWith("password") ? begin : ask;
    void attempt(() => action("PUT", path, { ...more, ...given }).then(() => form.reset()));
  };
  return (
    <>
      <Problems of={problems} />
      {told && <p role="status">{told}</p>}
      <form class="row-form" onSubmit={(event) => change(event, "/v1/session/password")}>
        {me.value?.has_password && (
          <label>
            {t.access.current}
            <input name="current" type="password" autocomplete="current-password" required />
          </label>
        )}
        <label>
          {t.access.newPassword}
          <input name="new" type="password" autocomplete="new-password" minLength={10} required />
        </label>
        <button class="main">{t.save}</button>
      </form>
      {me.value?.has_totp ? (
        <form
          key="off"
          class="row-form"
          onSubmit={(event) => {
            event.preventDefault();
            const code = String(new FormData(event.target as HTMLFormElement).get("code"));
            void attempt(() => ask("DELETE", `/v1/session/totp?code=${encodeURIComponent(code)}`));
          }}
        >
          <Code />
          <button>{t.access.totpEnd}</button>
        </form>
      ) : offer ? (
        <form class="row-form" onSubmit={(event) => change(event, "/v1/session/totp", { secret: offer.secret })}>
          <div class="totp-offer">
            {t.access.totpHelp}
            <QrCode text={offer.uri} label={t.access.qrCode} />
            <a href={offer.uri}><code>{offer.secret}</code></a>
          </div>
          <Code />
          <button class="main">{t.save}</button>
        </form>
      ) : (
        <button onClick={async () => setOffer(await ask("POST", "/v1/session/totp"))}>{t.access.totpBegin}</button>
      )}
      {me.value?.has_token && !may("accounts") && <MyToken />}
    </>
  );
}

function MyToken() {
  const [token, setToken] = useState("");
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const { name = "", display_name = "" } = me.value ?? {};
    void run(async () => {
      if (!(await isConfirmed({ title: t.access.newTokenSure(display_name), lines: [t.access.newTokenMeans], yes: t.access.newToken }))) return;
      const made = await ask<{ token: string }>("POST", `/v1/accounts/${encodeURIComponent(name)}/token`, Object.fromEntries(new FormData(form)));
      form.reset();
      setToken(made.token);
    });
  };
  return (
    <>
      <h2>{t.access.token}</h2>
      <Problems of={problems} />
      <form class="row-form" onSubmit={submit}>
        {me.value?.has_password && (
          <label>
            {t.access.confirmToken}
            <input name="password" type="password" autocomplete="current-password" required />
          </label>
        )}
        <button type="submit" disabled={isBusy}>
          {t.access.newToken}
        </button>
      </form>
      {token && <SecretDialog title={t.access.token} help={t.access.tokenHelp} text={token} warnings={[]} onClose={() => setToken("")} />}
    </>
  );
}

function Code() {
  return (
    <label>
      {t.login.code}
      <input name="code" inputMode="numeric" autocomplete="one-time-code" required />
    </label>
  );
}
