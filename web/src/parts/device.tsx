// Devices: their list, and the dialog that names one and chooses its view.
import { useState } from "preact/hooks";
import { ask, type Device, get, ifUnchanged, may, ONLY_NEW, type Query, seesQueries } from "../api";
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
import { saveEdit } from "../edits";
import { changedKeys } from "../merging";
import type { components } from "../openapi";
import { link, queriesLink } from "../route";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/devices";
import { texts as editTexts } from "../texts/edits";
import { knownViews } from "../views";
import { NameDevice } from "./device_picker";
import { EntryList, usualActions } from "./entries";
import { Checkbox, Field, FormDialog } from "./form_dialog";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { wordsOf } from "./routes";
import { ShareRules } from "./shared_rules";

type DeviceList = components["schemas"]["DeviceList"];

/** Remove a device, if the user confirms it. */
async function removeDevice(name: string, onRemoved: () => void): Promise<void> {
  const question = { title: texts.removeSure(name), lines: [texts.removeMeans], yes: t.remove };
  if (await isConfirmed(question)) await ask("DELETE", pathOf(name)).then(onRemoved);
}

/** All devices that have a name. They are loaded again when *views* changes. */
export function Devices({ views, onChanged }: { views: unknown; onChanged: () => void }) {
  const found = useLoad(listDevices, [views], "changes");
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
  const found = useLoad(listDevices, [], "changes");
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
  const found = useLoad(listDevices, [name], "changes");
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
      {isSharing && (
        <ShareRules of={device} devices={found.value ?? []} onClose={() => setSharing(false)} />
      )}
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

const LABELS = Object.fromEntries(
  Object.entries(texts.fields).map(([key, [label]]) => [key, label]),
);

const saveChanges = (seen: Device, typed: Device): Promise<void> =>
  saveEdit({
    what: editTexts.what.device(seen.name),
    labels: LABELS,
    seen,
    typed,
    load: async () => {
      const { devices, versions } = await get<DeviceList>("/v1/devices");
      const device = devices.find(({ name }) => name === seen.name);
      return device && { device, version: versions[device.name] ?? "" };
    },
    fieldsOf: ({ device }) => device,
    save: (fields, stored) => {
      // The node ignores null, and takes the device out of its view for an empty text.
      const changed = changedKeys(stored.device, fields).map((key) => [key, fields[key] ?? ""]);
      const path = pathOf(seen.name);
      return confirmingForce((force) =>
        ask("PUT", `${path}?force=${force}`, Object.fromEntries(changed), ifUnchanged(stored)),
      );
    },
  });

type EditorProps = Candidate & {
  onChanged: (name: string) => void;
  onClose: () => void;
};

function DeviceEditor({ device: current, isNew, address, onChanged, onClose }: EditorProps) {
  const [device] = useState(current);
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
    };
    // With other identifiers, this is no longer the client that was seen.
    const added = { ...typed, ...seenAt(isSameClient ? address : undefined) };
    await (isNew ? ask("PUT", pathOf(name), added, ONLY_NEW) : saveChanges(device, typed));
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
