import { signal } from "@preact/signals";
import { useState } from "preact/hooks";
import { begin, endSession, get, linkProblems, me, tabAccount, type Problem } from "../api";
import { hasUnpublished } from "../drafts";
import { follow } from "../live";
import { PROVIDER, visitProvider } from "../provider";
import { t } from "../texts";
import { texts } from "../texts/home";
import { Problems, problemsOf, useLoad } from "./loading";
import { GuideLink } from "./navigation";
import { isConfirmed } from "./question";

/** Whether the node's reply to a logout is still awaited. */
export const isLoggingOut = signal(false);

/** Log out, and say so on the login form if the cluster has not confirmed it. */
export async function logOut(): Promise<void> {
  const question = { title: t.login.logOutSure, lines: [t.login.discards], yes: t.login.discardAndLogOut };
  if (hasUnpublished.value && !(await isConfirmed(question))) return;
  isLoggingOut.value = true;
  linkProblems.value = [];
  await endSession().catch(() => (linkProblems.value = [{ detail: t.login.notEnded }]));
  isLoggingOut.value = false;
}

const stays = signal(false);
const SHORT_S = 12 * 3600;
const SHORTENED_KEY = "dns-node-login-shortened";

/** Say that the login is shorter than wanted. This waits for the reload that follows a change of accounts. */
export function tellIfShortened(): void {
  if (!me.value || sessionStorage.getItem(SHORTENED_KEY) === null) return;
  sessionStorage.removeItem(SHORTENED_KEY);
  linkProblems.value = [{ detail: t.login.shortened }];
}

/** Log in at *path*, for as long as the user has chosen. */
export async function logIn(path: string, body: object): Promise<void> {
  const { lifetime_s } = await begin("POST", path, stays.value ? { ...body, stay: true } : body);
  if (stays.value && (lifetime_s ?? 0) <= SHORT_S) sessionStorage.setItem(SHORTENED_KEY, "");
  stays.value = false;
  tellIfShortened();
}

export function StayChoice() {
  return (
    <label>
      <input type="checkbox" checked={stays.value} onChange={(event) => (stays.value = event.currentTarget.checked)} />
      {t.login.stay}
    </label>
  );
}

/** Asks who is there. Pending changes stay where they are. */
export function Login() {
  const [problems, setProblems] = useState<Problem[]>([]);
  const [isBusy, setBusy] = useState(false);
  const label = useLoad(() => get<{ label: string | null }>(PROVIDER), []).value?.label;
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    setBusy(true);
    linkProblems.value = [];
    try {
      await logIn("/v1/session", Object.fromEntries(new FormData(event.target as HTMLFormElement)));
      void follow();
    } catch (error) {
      setProblems(problemsOf(error));
      setBusy(false);
    }
  };
  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>dns-node</h1>
        {tabAccount.value && !linkProblems.value.length && <p role="status">{texts.notices.sessionEnded}</p>}
        <Problems of={linkProblems.value.length ? linkProblems.value : problems} />
        {label && (
          <>
            <button type="button" class="main" onClick={() => visitProvider().catch((error) => (linkProblems.value = problemsOf(error)))}>
              {t.login.with(label)}
            </button>
            <p class="dim">{t.login.local}</p>
          </>
        )}
        <label>
          {t.login.name}
          <input name="name" autocomplete="username" autocapitalize="none" required autofocus />
        </label>
        <label>
          {t.login.password}
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <label>
          {t.login.code} <small>{t.login.codeHint}</small>
          <input name="code" inputMode="numeric" autocomplete="one-time-code" />
        </label>
        <StayChoice />
        <button class={label ? "" : "main"} disabled={isBusy}>
          {t.login.submit}
        </button>
        <p class="dim">{t.login.help}</p>
        <code>dns-node ctl LOGIN {t.login.account}</code>
        <p class="dim">{t.login.forgotten}</p>
        <GuideLink topic="login" />
      </form>
    </main>
  );
}
