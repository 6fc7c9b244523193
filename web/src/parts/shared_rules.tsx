// The dialog that puts a device into a view, so that several devices follow the same rules.
import { ask, type Device } from "../api";
import { pathOf, withoutPath } from "../devices";
import { open } from "../route";
import { t } from "../texts";
import { texts } from "../texts/devices";
import { changeViews, knownViews, viewNameFor } from "../views";
import { Dialog } from "./dialog";
import { Problems, useAction } from "./loading";

const words = texts.sharing;

export function ShareRules({ of: device, onClose }: { of: Device; onClose: () => void }) {
  const { problems, isBusy, run } = useAction();
  const known = knownViews.value.filter(({ configured }) => configured).map(({ name }) => name);
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const name = viewNameFor(String(new FormData(event.target as HTMLFormElement).get("view")));
    void run(async () => {
      // Two views can't list the same device, so one that is in a view moves in a second change.
      const added = { name, devices: device.view ? [] : [device.name] };
      await changeViews((views) =>
        views.some((each) => each.name === name) ? views : [...views, added],
      );
      await ask("PUT", pathOf(device.name), { view: name });
      open("blocking", name);
    });
  };
  return (
    <Dialog title={words.open} onClose={onClose}>
      <form onSubmit={save}>
        <p class="dim">{words.means}</p>
        <label>
          {words.name}
          <input
            name="view"
            required
            list="shared-views"
            placeholder="kids"
            autocapitalize="none"
          />
          <datalist id="shared-views">
            {known.map((name) => (
              <option key={name} value={name} />
            ))}
          </datalist>
        </label>
        <Problems of={problems.map(withoutPath)} />
        <button type="submit" class="main" disabled={isBusy}>
          {t.save}
        </button>
      </form>
    </Dialog>
  );
}
