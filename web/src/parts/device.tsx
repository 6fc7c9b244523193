// Devices: their list, and the dialog that names one and chooses its view.
import { useState } from "preact/hooks";
import { ApiError, ask, type Device, get, may, ONLY_NEW, type Query } from "../api";
import { t } from "../texts";
import { texts } from "../texts/devices";
import { knownViews } from "../views";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { wordsOf } from "./routes";

const IDENTIFIERS = ["addresses", "macs", "ids"] as const;
const NEW: Device = { name: "", addresses: [], macs: [], ids: [], roaming: false, view: null };

const listDevices = async () => (await get<{ devices: Device[] }>("/v1/devices")).devices;
const pathOf = (name: string) => `/v1/devices/${encodeURIComponent(name)}`;

/** All devices that have a name. They are loaded again when *views* changes. */
export function Devices({ views, onChanged }: { views: unknown; onChanged: () => void }) {
  const found = useLoad(listDevices, [views]);
  const [edited, setEdited] = useState<Device>();
  const { problems, run } = useAction();
  const remove = (name: string) =>
    run(async () => {
      const question = { title: texts.removeSure(name), lines: [texts.removeMeans], yes: t.remove };
      if (await isConfirmed(question)) await ask("DELETE", pathOf(name));
      onChanged();
    });
  return (
    <section class="devices" aria-label={texts.title}>
      <header>
        <h2>{texts.title}</h2>
        {may("settings") && (
          <button type="button" onClick={() => setEdited(NEW)}>
            {texts.new}
          </button>
        )}
      </header>
      <p class="dim">{texts.help}</p>
      <Problems of={problems} />
      <Contents of={found}>
        {(devices) =>
          devices.map((device) => (
            <div class="device" key={device.name}>
              <div>
                <strong>{device.name}</strong>{" "}
                {device.view && <span class="badge">{texts.inView(device.view)}</span>}
                <div class="dim">{IDENTIFIERS.flatMap((key) => device[key]).join(", ")}</div>
              </div>
              {may("settings") && (
                <>
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`${t.edit} ${device.name}`}
                    onClick={() => setEdited(device)}
                  >
                    {t.edit}
                  </button>
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`${t.remove} ${device.name}`}
                    onClick={() => remove(device.name)}
                  >
                    {t.remove}
                  </button>
                </>
              )}
            </div>
          ))
        }
      </Contents>
      {edited && (
        <DeviceEditor
          device={edited}
          isNew={edited === NEW}
          onChanged={onChanged}
          onClose={() => setEdited(undefined)}
        />
      )}
    </section>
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

/** Return a new device for the client of *query*. */
function newDevice({ client, mac, device_id: id, device }: Query): Device {
  // Where there is an id or a MAC address, the address may be that of a router or change soon.
  const identifier = id ? { ids: [id] } : mac ? { macs: [mac] } : { addresses: [client] };
  return { ...NEW, ...identifier, name: device ?? "" };
}

/** Opens the dialog for the client of *query*. *onSaved* gets the device's name. */
export function DeviceButton({
  query,
  onSaved,
}: {
  query: Query;
  onSaved: (name: string) => void;
}) {
  const [edited, setEdited] = useState<{ device: Device; isNew: boolean }>();
  const { problems, isBusy, run } = useAction();
  if (!may("settings")) return null;
  const open = () =>
    run(async () => {
      const known =
        query.is_named && (await listDevices()).find(({ name }) => name === query.device);
      setEdited({ device: known || newDevice(query), isNew: !known });
    });
  return (
    <>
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
  await ask("PUT", pathOf(seen.name), body);
}

type EditorProps = {
  device: Device;
  isNew: boolean;
  onChanged: (name: string) => void;
  onClose: () => void;
};

function DeviceEditor({ device, isNew, onChanged, onClose }: EditorProps) {
  const { problems, isBusy, run } = useAction();
  const [view, setView] = useState(device.view ?? "");
  const views = (knownViews.value ?? []).filter(({ configured }) => configured);
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const name = String(form.get("name")).trim();
    const identifiers = Object.fromEntries(
      IDENTIFIERS.map((key) => [key, wordsOf(String(form.get(key)))]),
    );
    const typed = {
      ...device,
      name,
      ...identifiers,
      roaming: form.has("roaming"),
      view: view || null,
    };
    void run(async () => {
      await (isNew ? ask("PUT", pathOf(name), typed, ONLY_NEW) : saveChanges(device, typed));
      onClose();
      onChanged(name);
    });
  };
  const field = (key: keyof typeof texts.fields, value: string) => (
    <label key={key}>
      {texts.fields[key][0]}
      <input
        name={key}
        placeholder={texts.fields[key][1]}
        defaultValue={value}
        required={key === "name"}
        autocapitalize="none"
      />
    </label>
  );
  return (
    <Dialog title={isNew ? texts.new : texts.edit(device.name)} onClose={onClose} isWide>
      <form class="pairs" onSubmit={save}>
        {field("name", device.name)}
        <label>
          {texts.view}
          <select value={view} onChange={(event) => setView(event.currentTarget.value)}>
            <option value="">{texts.byNetwork}</option>
            {views.map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
        {IDENTIFIERS.map((key) => field(key, device[key].join(" ")))}
        <div class="whole">
          <label>
            <input type="checkbox" name="roaming" defaultChecked={device.roaming} />
            {texts.roaming}
          </label>
        </div>
        <div class="whole">
          <Problems
            of={problems.map((problem) => ({
              ...problem,
              detail: problem.detail.replace(/^devices\.\d+\S*: /, ""),
            }))}
          />
          <button type="submit" class="main" disabled={isBusy}>
            {t.save}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
