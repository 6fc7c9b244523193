// The form to which a reset link leads. The link is used up only when the password is saved.
import { follow } from "../live";
import { goToStart } from "../route";
import { t } from "../texts";
import { Problems, useAction } from "./loading";
import { logIn, StayChoice } from "./login";

/** Return the name of the account in the *code* of a link. */
export const accountOf = (code: string): string => code.slice(0, code.lastIndexOf("_"));

export function ResetPassword({ code }: { code: string }) {
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const given = Object.fromEntries(new FormData(event.target as HTMLFormElement));
    void run(async () => {
      await logIn("/v1/session/link", { ...given, link: encodeURIComponent(code) });
      goToStart();
      void follow();
    });
  };
  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>{t.access.reset}</h1>
        <Problems of={problems} />
        <label>
          {t.login.name}
          <input value={accountOf(code)} autocomplete="username" readOnly />
        </label>
        <label>
          {t.access.newPassword}
          <input
            name="password"
            type="password"
            autocomplete="new-password"
            minLength={10}
            required
          />
        </label>
        <label>
          {t.login.code} <small>{t.login.codeHint}</small>
          <input name="code" inputMode="numeric" autocomplete="one-time-code" />
        </label>
        <StayChoice />
        <button type="submit" class="main" disabled={isBusy}>
          {t.login.saveAndLogIn}
        </button>
        <a href="#/">{t.cancel}</a>
      </form>
    </main>
  );
}
