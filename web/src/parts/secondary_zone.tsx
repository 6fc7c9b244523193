// Sets up a secondary zone, and shows how its first transfer went.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Account, ApiError, ask, get, ifUnchanged, may, ONLY_NEW, type Problem } from "../api";
import type { components } from "../openapi";
import { link } from "../route";
import { changeList } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/home";
import { Field } from "./form_dialog";
import { Problems, problemsOf, useAction, useLoad } from "./loading";

type Report = components["schemas"]["CopyReport"];
/** An entry of the setting. */
type Entry = { zone: string; primaries: string[]; key?: string };

const SETTING = "transfers.secondaries";
const ALGORITHMS = ["hmac-sha256", "hmac-sha384", "hmac-sha512", "hmac-sha224", "hmac-sha1"];
/** The value of the choice that asks for a new key; no account can have this name. */
const NEW_KEY = " new";
const POLL_MS = 500;
/** After so many polls without the zone, the setting has evidently not taken effect on this node. */
const POLLS_UNLISTED_MAX = 40;
/** After so many polls without a result, this node tries itself: only the leader knows why it failed. */
const POLLS_BEFORE_TRYING = 4;

const words = texts.newZone;

export async function listKeys(): Promise<string[]> {
  if (!may("accounts")) return [];
  const { accounts } = await get<{ accounts: Account[] }>("/v1/accounts");
  return accounts.filter((account) => account.has_tsig).map((account) => account.name);
}

type StoredKey = Pick<Account, "name" | "version">;

/** Store the key in *fields* as an account that may notify *zone*. It may replace only *own*. */
async function storeKey(fields: FormData, zone: string, own?: StoredKey): Promise<StoredKey> {
  const name = String(fields.get("keyName")).trim().toLowerCase().replace(/\.$/, "");
  const tsig = `${fields.get("algorithm")}:${String(fields.get("secret")).trim()}`;
  const account = { rules: [`allow notify on ${zone}`], token: false, tsig };
  const { version } = await ask<StoredKey>(
    "PUT",
    `/v1/accounts/${encodeURIComponent(name)}`,
    account,
    name === own?.name ? ifUnchanged(own) : ONLY_NEW,
  );
  return { name, version };
}

type Props = {
  /** The field for the zone's name. */
  children: ComponentChildren;
  /** Returns the name that was typed; throws if it is taken, unless it is *own*. */
  readName: (own?: string) => Promise<{ zone: string; warnings: string[] }>;
};

export function SecondaryZoneForm({ children, readName }: Props) {
  const [key, setKey] = useState("");
  // What this form has made: a second attempt replaces it.
  const [made, setMade] = useState<Entry>();
  const [madeKey, setMadeKey] = useState<StoredKey>();
  const [nameWarnings, setNameWarnings] = useState<string[]>([]);
  const [serial, setSerial] = useState<number>();
  const { problems, isBusy, run } = useAction();
  const others = (entries: Entry[]) => entries.filter(({ zone }) => zone !== made?.zone);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    void run(async () => {
      const { zone, warnings } = await readName(made?.zone);
      setNameWarnings(warnings);
      const stored = key === NEW_KEY ? await storeKey(fields, zone, madeKey) : undefined;
      if (stored) setMadeKey(stored);
      const keyName = stored?.name ?? key.trim();
      const primaries = String(fields.get("primaries"))
        .split(/[\s,;]+/)
        .filter(Boolean);
      const entry = { zone, primaries, ...(keyName && { key: keyName }) };
      await changeList<Entry>(SETTING, (entries) => [...others(entries), entry]);
      setMade(entry);
    });
  };
  const giveUp = async () => {
    await changeList(SETTING, others);
    setMade(undefined);
  };
  if (made && serial !== undefined) {
    return (
      <>
        <p role="status">{words.transferred(made.zone, serial)}</p>
        <p>
          <a href={link("zones", made.zone)}>{words.open}</a>
        </p>
      </>
    );
  }
  return (
    <form onSubmit={submit}>
      {children}
      {nameWarnings.length > 0 && <small>{nameWarnings.join(" ")}</small>}
      <Field
        name="primaries"
        label={words.primaries}
        rows={2}
        placeholder={"192.0.2.53\n[2001:db8::53]:5353"}
        hint={words.primariesHint}
        required
      />
      <KeyFields value={key} onChange={setKey} />
      <Problems of={problems} />
      {made && !isBusy && <FirstTransfer zone={made.zone} onDone={setSerial} />}
      <div class="tools">
        <button type="submit" class="main" disabled={isBusy}>
          {made ? words.retry : t.create}
        </button>
        {made && (
          <button type="button" disabled={isBusy} onClick={() => run(giveUp)}>
            {words.giveUp}
          </button>
        )}
      </div>
    </form>
  );
}

function KeyFields({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  const keys = useLoad(listKeys, []).value ?? [];
  const shared = { name: "key", label: words.key, value, onChange };
  if (!may("accounts")) return <Field {...shared} placeholder={words.noKey} />;
  return (
    <>
      <Field {...shared} options={[["", words.noKey], ...keys, [NEW_KEY, words.newKey]]} />
      {value === NEW_KEY && (
        <div class="fields">
          <Field name="keyName" label={words.keyName} required />
          <Field
            name="algorithm"
            label={words.algorithm}
            options={[...ALGORITHMS, ["hmac-md5", words.md5]]}
          />
          <Field name="secret" label={words.secret} placeholder="Base64" required />
        </div>
      )}
    </>
  );
}

/** Waits until *zone* has arrived, and says meanwhile why it has not. */
function FirstTransfer({ zone, onDone }: { zone: string; onDone: (serial: number) => void }) {
  const [problems, setProblems] = useState<Problem[]>([]);
  useEffect(() => {
    let isCurrent = true;
    let listedPolls = 0;
    const look = async (polls: number) => {
      const { zones } = await get<{ zones: Report[] }>("/v1/copied-zones");
      const report = zones.find((each) => each.zone === zone);
      if (!isCurrent) return;
      if (!report) {
        if (polls >= POLLS_UNLISTED_MAX) throw new ApiError(0, [{ detail: words.notListed }]);
      } else if (report.serial !== null) onDone(report.serial);
      else if (++listedPolls === POLLS_BEFORE_TRYING)
        await ask("POST", `/v1/copied-zones/${encodeURIComponent(zone)}/retransfer`);
      else if (listedPolls > POLLS_BEFORE_TRYING && report.problem)
        setProblems([{ detail: report.problem }]);
    };
    const watch = async () => {
      for (let polls = 0; isCurrent; polls++) {
        await look(polls).catch((error) => isCurrent && setProblems(problemsOf(error)));
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
    };
    void watch();
    return () => {
      isCurrent = false;
    };
  }, [zone]);
  return (
    <div>
      <p role="status">{problems.length ? words.failed : words.transferring}</p>
      <Problems of={problems} />
    </div>
  );
}
