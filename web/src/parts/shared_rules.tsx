// The dialog that moves the rules of a device into a view, and puts other devices into it too.
import { type Device, get } from "../api";
import { identifiersOf } from "../devices";
import { open } from "../route";
import { type DeviceRules, isSameName } from "../rules";
import { changeAll, insisting, readLists } from "../settings";
import { texts } from "../texts/devices";
import { knownViews, VIEWS, viewNameFor } from "../views";
import { Field, FormDialog, textOf } from "./form_dialog";

const words = texts.sharing;

const DEVICE_RULES = "device_rules";
const LISTS = [
  "schedule",
  "blocked_names",
  "allowed_names",
  "blocked_services",
  "extra_block_lists",
  "allow_lists",
  "filter_aaaa_names",
];
const SWITCHES = ["safe_search", "safe_search_youtube", "filter_aaaa"];

/** An item of the setting `views` or `device_rules`. */
type Item = { name?: string; device?: string; devices?: string[]; [key: string]: unknown };

const refersTo = (device: Device, reference: string | undefined): boolean =>
  [device.name, ...identifiersOf(device)].some((each) => isSameName(each, reference));

const isTemporary = (entry: unknown) => typeof entry === "string" && entry.includes(" until ");

/** Move the lasting rules from *own* to *view*. */
function moveRules(own: Item, view: Item): void {
  for (const key of LISTS.filter((each) => own[each])) {
    const entries = own[key] as unknown[];
    const joined = [view[key] ?? [], entries.filter((each) => !isTemporary(each))].flat();
    view[key] = [...new Map(joined.map((each) => [JSON.stringify(each), each])).values()];
    if (entries.some(isTemporary)) own[key] = entries.filter(isTemporary);
    else delete own[key];
  }
  for (const key of SWITCHES) {
    view[key] = own[key] ?? view[key];
    delete own[key];
  }
}

/** Put *device* with its rules and the *others* into the view *name*, in one change. */
async function share(device: Device, others: Device[], name: string): Promise<void> {
  const { view: outer } = await get<DeviceRules>("/v1/blocking/rules", { device: device.name });
  const before = await readLists<Item>(VIEWS, DEVICE_RULES);
  const [views = [], rules = []] = structuredClone(before);
  const members = [device, ...others];
  for (const each of views)
    each.devices &&= each.devices.filter((one) => !members.some((it) => refersTo(it, one)));
  const view = views.find((each) => each.name === name) ?? { name, within: outer ?? false };
  if (!views.includes(view)) views.push(view);
  view.devices = [...(view.devices ?? []), ...members.map((each) => each.name)];
  const own =
    rules.find((each) => isSameName(each.device, device.name)) ??
    rules.find((each) => refersTo(device, each.device));
  const edits: Parameters<typeof changeAll>[0] = [[VIEWS, before[0], views]];
  if (own) {
    moveRules(own, view);
    edits.push([DEVICE_RULES, before[1], rules.filter((each) => Object.keys(each).length > 1)]);
  }
  await changeAll(edits);
}

type Props = { of: Device; devices: Device[]; onClose: () => void };

export function ShareRules({ of: device, devices, onClose }: Props) {
  const known = knownViews.value.filter(({ configured }) => configured).map(({ name }) => name);
  const others = devices.filter((each) => each !== device);
  const save = async (fields: FormData) => {
    const name = viewNameFor(textOf(fields, "view"));
    const chosen = others.filter((each) => fields.getAll("device").includes(each.name));
    await insisting(() => share(device, chosen, name));
    open("blocking", name);
  };
  return (
    <FormDialog title={words.open} onSubmit={save} fieldOf={() => "view"} onClose={onClose}>
      <p class="dim">{words.means}</p>
      <Field
        name="view"
        label={words.name}
        value={device.view}
        hint={words.oneView}
        placeholder="kids"
        suggestions={known}
        required
      />
      {others.length > 0 && (
        <fieldset class="other-devices">
          <legend>{words.others}</legend>
          {others.map(({ name, view }) => (
            <label key={name}>
              <input type="checkbox" name="device" value={name} />
              {name} {view && <small>{words.leaves(view)}</small>}
            </label>
          ))}
        </fieldset>
      )}
    </FormDialog>
  );
}
