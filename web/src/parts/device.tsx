// Devices: their list, and the dialog that names one and chooses its view.
import { useState } from "preact/hooks";
import { ApiError, ask, type Device, may, ONLY_NEW, type Query, seesQueries } from "../api";
import {
  type Candidate,
  IDENTIFIERS,
  identifiersOf,
  listDevices,
  NEW,
  pathOf,
  rulesLink,
  seenAt,
  senderOf,
} from "../devices";
import { link, queriesLink } from "../route";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/devices";
import { knownViews } from "../views";
import { NameDevice } from "./device_picker";
import { EntryList, usualActions } from "./entries";
import { Checkbox, Field, FormDialog } from "./form_dialog";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { wordsOf } from "./routes";
import { ShareRules } from "./shared_rules";

/** Remove a device, if the user confirms it. */
async function removeDevice(name: string, onRemoved: () => void): Promise<void> {
  const question = { title: texts.removeSure(name), lines: [texts.removeMeans], yes: t.remove };
  if (await isConfirmed(question)) await ask("DELETE", pathOf(name)).then(onRemoved);
}

/** All devices that have a name. They are loaded again when *views* changes. */
export function Devices({ views, onChanged }: { views: unknown; onChanged: () => void }) {
  const found = useLoad(listDevices, [views]);
  return (
    <EntryList
      title={texts.title}
      help={texts.help}
      of={found.value}
      problems={found.problems}
      empty={texts.empty}
      columns={[
        { head: texts.column, cell: ({ name }) => <a href={rulesLink(name)}>{name}</a> },
        { head: texts.identifiers, cell: (device) => identifiersOf(device).join(", ") },
        { head: texts.view, cell: ({ view }) => view, kind: "labelled" },
      ]}
      labelOf={({ name }) => name}
      textOf={(device) => [device.name, ...identifiersOf(device)].join(" ")}
      actionsOf={({ name }, edit) => usualActions(edit, () => removeDevice(name, onChanged), name)}
      add={texts.new}
      dialog={(device, onClose) => (
        <DeviceEditor device={device ?? NEW} isNew={!device} {...{ onChanged, onClose }} />
      )}
    />
  );
}

/** The names of all devices, as suggestions for a field whose `list` is *id*. */
export function DeviceChoices({ id }: { id: string }) {
  const found = useLoad(listDevices, []);
  return (
    <datalist id={id}>
      {found.value?.map(({ name }) => (
        <option key={name} value={name} />
      ))}
    </datalist>
  );
}

/** Opens the rules or the dialog for the client of *query*. *onSaved* gets the device's name. */
export function DeviceButton({
  query,
  onSaved,
}: {
  query: Query;
  onSaved: (name: string) => void;
}) {
  const [edited, setEdited] = useState<Candidate>();
  const [unnamed, setUnnamed] = useState<Candidate>();
  const { problems, isBusy, run } = useAction();
  if (!may("settings")) return null;
  const open = () => run(async () => setEdited(await senderOf(query)));
  const openRules = () =>
    run(async () => {
      const sender = await senderOf(query);
      if (sender.isNew) setUnnamed(sender);
      else location.hash = rulesLink(sender.device.name);
    });
  return (
    <>
      <button type="button" disabled={isBusy} onClick={openRules}>
        {texts.rules}
      </button>
      {unnamed && <NameDevice of={unnamed} onClose={() => setUnnamed(undefined)} />}
      <button type="button" disabled={isBusy} onClick={open}>
        {query.is_named ? texts.editThis : texts.name}
      </button>
      <Problems of={problems} />
      {edited && (
        <DeviceEditor {...edited} onChanged={onSaved} onClose={() => setEdited(undefined)} />
      )}
    </>
  );
}

/** The addresses of the device *name*, and a button to edit it, for the screen of its rules. */
export function DeviceDetails({ name }: { name: string }) {
  const found = useLoad(listDevices, [name]);
  const [isEditing, setEditing] = useState(false);
  const [isSharing, setSharing] = useState(false);
  const { problems, run } = useAction();
  const device = found.value?.find((each) => each.name.toLowerCase() === name.toLowerCase());
  if (!device) return null;
  const remove = () =>
    run(() => removeDevice(device.name, () => location.replace(link("blocking"))));
  const onChanged = (saved: string) => {
    found.reload();
    location.replace(rulesLink(saved));
  };
  return (
    <>
      <h2>{texts.one}</h2>
      <p class="dim">{identifiersOf(device).join(" · ")}</p>
      <div class="tools">
        {may("settings") && (
          <>
            <button type="button" onClick={() => setEditing(true)}>
              {texts.editThis}
            </button>
            <button type="button" onClick={() => setSharing(true)}>
              {texts.sharing.open}
            </button>
            <button type="button" class="danger" onClick={remove}>
              {texts.removeThis}
            </button>
          </>
        )}
        {seesQueries() && <a href={queriesLink({ client: device.name })}>{t.queries.ofClient}</a>}
      </div>
      <Problems of={problems} />
      {isSharing && <ShareRules of={device} onClose={() => setSharing(false)} />}
      {isEditing && (
        <DeviceEditor
          device={device}
          isNew={false}
          onChanged={onChanged}
          onClose={() => setEditing(false)}
        />
      )}
    </>
  );
}

const FIELDS = ["name", "view", "roaming", ...IDENTIFIERS] as const;

/** Save the fields in which `typed` differs from `seen`. Ask before replacing a colleague's value. */
async function saveChanges(seen: Device, typed: Device): Promise<void> {
  const stored = (await listDevices()).find(({ name }) => name === seen.name);
  if (!stored) throw new ApiError(409, [{ detail: texts.gone(seen.name) }]);
  const textOf = (device: Device, key: keyof Device) => [device[key]].flat().join(" ");
  const changed = FIELDS.filter((key) => textOf(typed, key) !== textOf(seen, key));
  const lines = changed
    .filter((key) => ![textOf(seen, key), textOf(typed, key)].includes(textOf(stored, key)))
    .map((key) => texts.conflict(textOf(seen, key), textOf(stored, key), textOf(typed, key)));
  const question = { title: texts.overwriteSure, lines, yes: texts.overwrite };
  if (lines.length && !(await isConfirmed(question))) throw new ApiError(409, []);
  // The node ignores null, and takes the device out of its view for an empty text.
  const body = Object.fromEntries(changed.map((key) => [key, typed[key] ?? ""]));
  await confirmingForce((force) =>
    ask("PUT", pathOf(seen.name) + (force ? "?force=true" : ""), body),
  );
}

type EditorProps = Candidate & {
  onChanged: (name: string) => void;
  onClose: () => void;
};

function DeviceEditor({ device, isNew, address, onChanged, onClose }: EditorProps) {
  const views = knownViews.value.filter(({ configured }) => configured).map(({ name }) => name);
  const save = async (form: FormData) => {
    const name = String(form.get("name")).trim();
    const identifiers = Object.fromEntries(
      IDENTIFIERS.map((key) => [key, wordsOf(String(form.get(key)))]),
    );
    const isSameClient = Object.values(identifiers)
      .flat()
      .some((each) => identifiersOf(device).includes(each));
    const typed = {
      ...device,
      name,
      ...identifiers,
      roaming: form.has("roaming"),
      view: String(form.get("view") ?? device.view ?? "") || null,
      // With other identifiers, this is no longer the client that was seen.
      ...seenAt(isSameClient ? address : undefined),
    };
    await (isNew ? ask("PUT", pathOf(name), typed, ONLY_NEW) : saveChanges(device, typed));
    onChanged(name);
  };
  const field = (name: keyof typeof texts.fields, value: string) => {
    const [label = "", placeholder = ""] = texts.fields[name];
    return <Field key={name} {...{ name, label, placeholder, value }} required={name === "name"} />;
  };
  return (
    <FormDialog
      title={isNew ? texts.new : texts.edit(device.name)}
      onSubmit={save}
      fieldOf={({ path }) => path?.split(".")[2]}
      onClose={onClose}
    >
      {field("name", device.name)}
      {views.length > 0 && (
        <Field
          name="view"
          label={texts.view}
          value={device.view}
          options={[["", texts.byNetwork], ...views]}
        />
      )}
      {IDENTIFIERS.map((key) => field(key, device[key].join(" ")))}
      <Checkbox name="roaming" label={texts.roaming} isChecked={device.roaming} />
    </FormDialog>
  );
}
