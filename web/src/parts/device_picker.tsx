// The way to the rules of a device: choose it, and name it if it has no name yet.
import { useState } from "preact/hooks";
import { ask, may, ONLY_NEW } from "../api";
import {
  type Candidate,
  deviceAt,
  identifiersOf,
  listCandidates,
  NEW,
  pathOf,
  rulesLink,
  seenAt,
  withoutPath,
} from "../devices";
import { texts } from "../texts/devices";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";

const words = texts.picker;

const detailsOf = ({ device, address }: Candidate): string[] => [
  ...new Set([...(address ? [address] : []), ...identifiersOf(device)]),
];

export function PickDeviceButton() {
  const [isOpen, setOpen] = useState(false);
  const [unnamed, setUnnamed] = useState<Candidate>();
  if (!may("settings")) return null;
  const pick = (chosen: Candidate) => {
    setOpen(false);
    if (chosen.isNew) setUnnamed(chosen);
    else location.hash = rulesLink(chosen.device.name);
  };
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {words.open}
      </button>
      {isOpen && <Picker onPick={pick} onClose={() => setOpen(false)} />}
      {unnamed && <NameDevice of={unnamed} onClose={() => setUnnamed(undefined)} />}
    </>
  );
}

function Picker({ onPick, onClose }: { onPick: (chosen: Candidate) => void; onClose: () => void }) {
  const found = useLoad(listCandidates, []);
  const choice = (each: Candidate) => {
    const [title, ...rest] = [each.device.name, ...detailsOf(each)].filter(Boolean);
    return (
      <button key={`${title} ${rest}`} type="button" onClick={() => onPick(each)}>
        <b>{title}</b> <small>{rest.join(" · ")}</small>
      </button>
    );
  };
  return (
    <Dialog title={words.open} onClose={onClose}>
      <Contents of={found}>
        {(groups) =>
          (["named", "lan", "recent"] as const)
            .filter((kind) => groups[kind].length)
            .map((kind) => (
              <div key={kind} class="candidates">
                <h3>{words[kind]}</h3>
                {groups[kind].map(choice)}
              </div>
            ))
        }
      </Contents>
      <p class="dim">{words.missing}</p>
      <div class="tools">
        <button type="button" onClick={found.reload}>
          {words.reload}
        </button>
        <button type="button" onClick={() => onPick({ device: NEW, isNew: true })}>
          {words.enter}
        </button>
      </div>
    </Dialog>
  );
}

/** Asks for the name of a new device, and then opens its rules. */
export function NameDevice({ of: chosen, onClose }: { of: Candidate; onClose: () => void }) {
  const { problems, isBusy, run } = useAction();
  const { device } = chosen;
  const details = detailsOf(chosen);
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const name = String(form.get("name")).trim();
    const body = details.length ? device : deviceAt(String(form.get("address")).trim());
    void run(async () => {
      await ask(
        "PUT",
        pathOf(String(form.get("name"))),
        { ...body, name, ...seenAt(chosen.address) },
        ONLY_NEW,
      );
      onClose();
      location.hash = rulesLink(name);
    });
  };
  return (
    <Dialog title={texts.name} onClose={onClose}>
      <form onSubmit={save}>
        <label>
          {words.name}
          <input
            name="name"
            required
            autofocus
            placeholder={words.example}
            defaultValue={device.name}
          />
        </label>
        {details.length ? (
          <code>{details.join(" · ")}</code>
        ) : (
          <label>
            {words.address}
            <input name="address" required autocapitalize="none" />
          </label>
        )}
        {device.macs.length > 0 && <p class="dim">{words.byMac}</p>}
        {device.addresses.length > 0 && <p class="dim">{words.byAddress}</p>}
        <Problems of={problems.map(withoutPath)} />
        <button type="submit" class="main" disabled={isBusy}>
          {words.next}
        </button>
      </form>
    </Dialog>
  );
}
