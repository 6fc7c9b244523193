// The form for the primary servers of a zone. It creates, changes and promotes secondary zones.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import {
  type Account,
  ask,
  type Changed,
  get,
  ifUnchanged,
  may,
  ONLY_NEW,
  type Problem,
  type Signing,
  type Zone,
} from "../api";
import { tell } from "../drafts";
import { saveEdit } from "../edits";
import { nameOf } from "../reading";
import { open } from "../route";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { texts } from "../texts/secondary_zone";
import { Dialog } from "./dialog";
import { DialogForm, Field, textOf } from "./form_dialog";
import { useLoad } from "./loading";
import { isConfirmed } from "./question";

const ALGORITHMS = ["hmac-sha256", "hmac-sha384", "hmac-sha512", "hmac-sha224", "hmac-sha1"];
/** The value of the choice that asks for a new key; no account can have this name. */
const NEW_KEY = " new";

/** The sources of zones that can't be handed to a primary server. */
const FIXED_SOURCES = ["secondary", "directadmin", "block-list", "catalog"];

/** Return whether the account may set the primary servers of *zone*, and no catalog or file does. */
export const maySetPrimaries = ({ secondary }: Zone): boolean =>
  may("settings") && !secondary?.catalog && !secondary?.is_in_file;

const mayTakeOver = ({ name }: Zone): boolean => may("apex", name) && may("update", name);

async function listKeyAccounts(): Promise<Account[]> {
  if (!may("accounts")) return [];
  const { accounts } = await get<{ accounts: Account[] }>("/v1/accounts");
  return accounts.filter((account) => account.has_tsig);
}

export const listKeys = async (): Promise<string[]> =>
  (await listKeyAccounts()).map((account) => account.name);

/** Store the key in *fields* as an account that may notify *zone*, and return its name. Only such an
 * account is replaced, and only if the user agrees; otherwise the result is undefined. */
async function storeKey(fields: FormData, zone: string): Promise<string | undefined> {
  const name = textOf(fields, "keyName").toLowerCase().replace(/\.$/, "");
  const rule = `allow notify on ${zone}`;
  const own = (await listKeyAccounts()).find(
    (account) => account.name === name && account.rules.join() === rule,
  );
  const question = {
    title: texts.replaceKeySure(name),
    lines: [texts.replaceKeyMeans],
    yes: texts.replaceKey,
  };
  if (own && !(await isConfirmed(question))) return undefined;
  const tsig = `${fields.get("algorithm")}:${textOf(fields, "secret")}`;
  const path = `/v1/accounts/${encodeURIComponent(name)}`;
  await ask("PUT", path, { rules: [rule], token: false, tsig }, own ? ifUnchanged(own) : ONLY_NEW);
  return name;
}

function changePrimaries(
  method: "PUT" | "DELETE",
  zone: string,
  body?: object,
  headers?: Record<string, string>,
): Promise<void> {
  const path = `/v1/zones/${encodeURIComponent(zone)}/primaries?wait=all`;
  return confirmingForce((force) =>
    tell(() => ask<Changed>(method, `${path}&force=${force}`, body, headers)),
  );
}

const sourceOf = ({ secondary }: Pick<Zone, "secondary">) => ({
  primaries: secondary?.primaries ?? [],
  key: secondary?.key ?? null,
  tls: secondary?.tls ?? null,
});

const savePrimaries = (seen: Zone, typed: ReturnType<typeof sourceOf>): Promise<void> =>
  saveEdit({
    what: editTexts.what.primaries(nameOf(seen)),
    labels: { primaries: texts.primaries, key: texts.key, tls: texts.tls },
    seen: sourceOf(seen),
    typed,
    load: async () => {
      const now = await get<Zone>(`/v1/zones/${encodeURIComponent(seen.name)}`);
      if (seen.secondary && !now.secondary) return undefined;
      return { fields: sourceOf(now), version: now.secondary?.version ?? "" };
    },
    fieldsOf: ({ fields }) => fields,
    save: (fields, stored) =>
      changePrimaries("PUT", seen.name, fields, stored.version ? ifUnchanged(stored) : ONLY_NEW),
  });

async function promote(zone: Zone): Promise<boolean> {
  const lines = [zone.secondary?.is_catalog ? texts.promoteMembers : texts.promoteMeans];
  const question = { title: texts.promoteSure(nameOf(zone)), lines, yes: texts.promote };
  if (!(await isConfirmed(question))) return false;
  await changePrimaries("DELETE", zone.name);
  return true;
}

const fieldOf = ({ path }: Problem) => path?.match(/\.(primaries|key|tls)\b/)?.[1];

type Props = {
  /** The zone to change, or a function that returns the name of the zone to create. */
  zone: Zone | (() => Promise<string>);
  onClose: () => void;
  children?: ComponentChildren;
};

export function PrimariesForm({ zone, onClose, children }: Props) {
  const isNew = typeof zone === "function";
  const [seen] = useState(isNew ? undefined : zone);
  const before = seen?.secondary;
  const mayPromote = !isNew && before && zone.records > 0 && mayTakeOver(zone);
  // A key that this form has stored stays chosen if the node then refuses another field.
  const [storedKey, setStoredKey] = useState<Pick<Account, "name">>();
  const submit = async (fields: FormData) => {
    if (!isNew && fields.has("promote")) return promote(zone);
    const name = isNew ? await zone() : zone.name;
    const key = fields.has("secret") ? await storeKey(fields, name) : textOf(fields, "key");
    if (key === undefined) return false;
    if (fields.has("secret")) setStoredKey({ name: key });
    const typed = {
      primaries: textOf(fields, "primaries")
        .split(/[\s,;]+/)
        .filter(Boolean),
      key: key || null,
      tls: textOf(fields, "tls") || null,
    };
    await (seen ? savePrimaries(seen, typed) : changePrimaries("PUT", name, typed, ONLY_NEW));
    if (isNew) open("zones", name);
    return true;
  };
  return (
    <DialogForm
      submit={isNew ? t.create : before ? t.save : texts.convert}
      buttons={
        mayPromote && (
          <button type="submit" name="promote" formNoValidate>
            {texts.promote}
          </button>
        )
      }
      onSubmit={submit}
      fieldOf={fieldOf}
      onClose={onClose}
    >
      {children}
      <Field
        name="primaries"
        label={texts.primaries}
        value={before?.primaries.join("\n")}
        rows={2}
        placeholder={"192.0.2.53\n[2001:db8::53]:5353"}
        hint={texts.primariesHint}
        required
      />
      <KeyFields key={storedKey} chosen={storedKey?.name ?? before?.key ?? ""} />
      <Field name="tls" label={texts.tls} value={before?.tls} hint={texts.tlsHint} />
    </DialogForm>
  );
}

function KeyFields({ chosen }: { chosen: string }) {
  const [value, setValue] = useState(chosen);
  const listed = useLoad(listKeys, []).value ?? [];
  const keys = [...new Set([chosen, ...listed])].filter(Boolean).sort();
  const shared = { name: "key", label: texts.key, value, onChange: setValue };
  if (!may("accounts")) return <Field {...shared} placeholder={texts.noKey} />;
  return (
    <>
      <Field {...shared} options={[["", texts.noKey], ...keys, [NEW_KEY, texts.newKey]]} />
      {value === NEW_KEY && (
        <div class="fields">
          <Field name="keyName" label={texts.keyName} required />
          <Field
            name="algorithm"
            label={texts.algorithm}
            options={[...ALGORITHMS, ["hmac-md5", texts.md5]]}
          />
          <Field name="secret" label={texts.secret} placeholder="Base64" required />
        </div>
      )}
    </>
  );
}

/** Opens the form for a zone that exists. */
export function PrimariesButton({ zone }: { zone: Zone }) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {zone.secondary ? texts.change : texts.convert}
      </button>
      {isOpen && (
        <Dialog title={texts.title(nameOf(zone))} onClose={close}>
          <PrimariesForm zone={zone} onClose={close}>
            {!zone.secondary && <p class="cautions">{texts.convertMeans}</p>}
          </PrimariesForm>
        </Dialog>
      )}
    </>
  );
}

/** Offers to make a zone of the cluster a secondary zone, or says what prevents that. */
export function Conversion({ zone }: { zone: Zone }) {
  const { name, source, signed } = zone;
  const path = `/v1/zones/${encodeURIComponent(name)}/dnssec`;
  const signing = useLoad(async () => (signed ? get<Signing>(path) : undefined), [signed]).value;
  const isAllowed = maySetPrimaries(zone) && mayTakeOver(zone) && may("drop", name);
  if (!isAllowed || FIXED_SOURCES.includes(source) || (signed && !signing)) return null;
  const obstacles = [
    signing?.signed === "here" && texts.obstacles.signed,
    (zone.views?.length || zone.pools) && texts.obstacles.overlays,
    source === "file" && !zone.unlisted_file && texts.obstacles.file,
  ].filter(Boolean);
  return (
    <div class="card action">
      <p>{[texts.convertHelp, ...obstacles].join(" ")}</p>
      {!obstacles.length && <PrimariesButton zone={zone} />}
    </div>
  );
}
