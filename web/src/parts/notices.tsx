// The notices below the header: no connection, data that may be out of date, and no password yet.
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { begin, isStale, me, readsAll, send } from "../api";
import { alarms, isOffline } from "../live";
import { link } from "../route";
import { t } from "../texts";
import { texts } from "../texts/home";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";
import { LocalChangesNotice } from "./local_changes";

const CHECK_AGAIN_MS = 3000;
const PASSWORD_LENGTH_MIN = 10;
const OFFER_KEY = "dns-node-offer-password";

const words = texts.notices;

/** Whether the session began with a one-time link, and the user has not put off setting a password. */
const isOfferingPassword = signal(sessionStorage.getItem(OFFER_KEY) !== null);
sessionStorage.removeItem(OFFER_KEY);

/** Offer to set a password: now, or after the reload that follows a change of accounts. */
export function offerPassword(): void {
  if (me.value) isOfferingPassword.value = true;
  else sessionStorage.setItem(OFFER_KEY, "");
}

export function Notices() {
  return (
    <div class="notices" role="status">
      {isOffline.value ? <p class="offline">{t.offline}</p> : <StaleNotice />}
      <LocalChangesNotice />
      {isOfferingPassword.value && !me.value?.has_password && !me.value?.has_provider && (
        <PasswordOffer />
      )}
    </div>
  );
}

/** Find out whether the node's reads are current. Replies about the node itself never have the header,
 * so only a read of the store can tell that it has ended. */
async function checkStale(): Promise<void> {
  const reply = await send("GET", "/v1/zones?limit=1").catch(() => undefined);
  if (reply) isStale.value = reply.headers.has("DNS-Node-Stale");
}

function StaleNotice() {
  // A screen that stays open makes no requests, but a lost majority raises an alarm.
  const subjects = alarms.value?.map(({ subject }) => subject).join();
  useEffect(() => {
    if (subjects) void checkStale();
  }, [subjects]);
  useEffect(() => {
    let isCurrent = isStale.value;
    const watch = async () => {
      while (isCurrent) {
        await new Promise((resolve) => setTimeout(resolve, CHECK_AGAIN_MS));
        if (isCurrent) await checkStale();
      }
    };
    void watch();
    return () => {
      isCurrent = false;
    };
  }, [isStale.value]);
  if (!isStale.value) return null;
  return (
    <p class="notice stale">
      {words.stale} {readsAll() && <a href={link("home")}>{words.why}</a>}
    </p>
  );
}

function PasswordOffer() {
  const [isOpen, setOpen] = useState(false);
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const password = new FormData(event.target as HTMLFormElement).get("new");
    // A new password comes with a new session.
    void run(() => begin("PUT", "/v1/session/password", { new: password }));
  };
  return (
    <div class="notice">
      <span>{words.noPassword}</span>
      <button type="button" class="quiet" onClick={() => setOpen(true)}>
        {words.setPassword}
      </button>
      <button type="button" class="quiet" onClick={() => (isOfferingPassword.value = false)}>
        {words.later}
      </button>
      {isOpen && (
        <Dialog title={words.setPassword} onClose={() => setOpen(false)}>
          <form onSubmit={submit}>
            <label>
              {t.login.name}
              <input value={me.value?.display_name} autocomplete="username" readOnly />
            </label>
            <label>
              {t.access.newPassword}
              <input
                name="new"
                type="password"
                autocomplete="new-password"
                minLength={PASSWORD_LENGTH_MIN}
                required
                autofocus
              />
              <small>{words.passwordHint(PASSWORD_LENGTH_MIN)}</small>
            </label>
            <Problems of={problems} />
            <button type="submit" class="main" disabled={isBusy}>
              {t.save}
            </button>
          </form>
        </Dialog>
      )}
    </div>
  );
}
