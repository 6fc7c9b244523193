// The dialog that puts a device into a view, so that several devices follow the same rules.
import { ask, type Device } from "../api";
import { pathOf } from "../devices";
import { open } from "../route";
import { texts } from "../texts/devices";
import { changeViews, knownViews, viewNameFor } from "../views";
import { Field, FormDialog, textOf } from "./form_dialog";

const words = texts.sharing;

export function ShareRules({ of: device, onClose }: { of: Device; onClose: () => void }) {
  const known = knownViews.value.filter(({ configured }) => configured).map(({ name }) => name);
  const save = async (fields: FormData) => {
    const name = viewNameFor(textOf(fields, "view"));
    // Two views can't list the same device, so one that is in a view moves in a second change.
    const added = { name, devices: device.view ? [] : [device.name] };
    await changeViews((views) =>
      views.some((each) => each.name === name) ? views : [...views, added],
    );
    await ask("PUT", pathOf(device.name), { view: name });
    open("blocking", name);
  };
  return (
    <FormDialog title={words.open} onSubmit={save} fieldOf={() => "view"} onClose={onClose}>
      <p class="dim">{words.means}</p>
      <Field name="view" label={words.name} placeholder="kids" suggestions={known} required />
    </FormDialog>
  );
}
