// Why a name is answered as it is for a client, and the ways to let it through or to block it.
import { useState } from "preact/hooks";
import { get, may, readsAll, type Changed, type Explained } from "../api";
import { loadOverview, setName, undoRevision } from "../blocking";
import { identifiersOf, listDevices } from "../devices";
import { deviceOf, isSameName, type Clients } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/home";
import { knownViews } from "../views";
import { readable } from "../wording";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { LiftOwnRules } from "./rule";

/** A worker needs a moment to load a changed list. */
const EFFECT_MS = 10_000;
const CHECK_AGAIN_MS = 400;

/** *client* is an address, or the name of a view or a device.  *device* goes before it.  *view* is the one that its query had,
 * and *sender* the named device that sent it.  With *isBrief*, the steps are folded and the buttons are scrolled into view.
 * A new *askedAt* asks the same question again. */
type Asked = { name: string; type?: string; client?: string; device?: string | null | undefined; view?: string | null | undefined; sender?: string | null | undefined; isBrief?: boolean; askedAt?: number };

const reveal = (element: HTMLElement | null) => void element?.scrollIntoView({ block: "nearest" });

const loadDevices = async () => (readsAll() ? listDevices() : []);

/** Return the name of the device with the name or identifier *client*, unless that is the name of a view. */
async function findDevice(client: string): Promise<string | undefined> {
  if (!client || knownViews.value.some(({ name }) => name === client)) return undefined;
  return (await loadDevices()).find((each) => [each.name, ...identifiersOf(each)].some((key) => isSameName(key, client)))?.name;
}

async function explain({ name, type, client = "", device, view }: Asked): Promise<Explained> {
  if (!device && isSameName(await findDevice(client), client)) device = client;
  const who = device ? { device } : { [/[.:]/.test(client) ? "from" : "view"]: client };
  const found = await get<Explained>("/v1/resolver/explain", { name, type, ...who });
  // A key or a Client Subnet option has chosen another view than the address does.
  return view && view !== found.view && !found.blocked_by ? explain({ name, type, client: view }) : found;
}

export const Explanation = (asked: Asked) => <Steps key={`${asked.name} ${asked.type} ${asked.client} ${asked.askedAt}`} {...asked} />;

/** Return the explanation once the name is blocked or not, as *isBlocked* says, or when that has taken too long. */
async function explainEffect(asked: Asked, isBlocked: boolean): Promise<Explained> {
  const endMs = Date.now() + EFFECT_MS;
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, CHECK_AGAIN_MS));
    const found = await explain(asked);
    if (Boolean(found.blocked_by) === isBlocked || Date.now() > endMs) return found;
  }
}

function Steps(asked: Asked) {
  const { name } = asked;
  const first = useLoad(() => explain(asked), []);
  const clients = useLoad(() => Promise.all([may("settings") ? loadOverview() : undefined, asked.sender ?? findDevice(asked.device ?? asked.client ?? "")]), []);
  const [all, named] = clients.value ?? [];
  const [liftsOwnRules, setLifting] = useState(false);
  /** Return the client's device and its view, unless that is only for the device. */
  const scopesIn = (view?: string | null): Clients[] => {
    const group = all?.views.find((each) => each.view === view);
    const only = group && deviceOf(group);
    const device = named ?? only ?? all?.devices.find((each) => each.device === asked.client)?.device;
    return [{ device }, { view: only ? null : view }].filter((each) => each.device || each.view);
  };
  const scope = ({ view, device }: Clients) => t.views.scope(view ?? "", device);
  const [later, setLater] = useState<Explained>();
  const [told, setTold] = useState("");
  const { problems, isBusy, run } = useAction();
  const [undoable, setUndoable] = useState<{ revision: number; wasBlocked: boolean }>();
  /** Report *success* only when the node explains the name accordingly for this client. */
  const report = async (blocks: boolean, success: string, failure: string) => {
    setTold(texts.remedies.working);
    const found = await explainEffect(asked, blocks).finally(() => setTold(""));
    setLater(found);
    setTold(Boolean(found.blocked_by) === blocks ? success : failure);
  };
  const undo = async ({ revision, wasBlocked }: NonNullable<typeof undoable>) => {
    await undoRevision(revision);
    setUndoable(undefined);
    await report(wasBlocked, t.activity.undone, t.activity.undone);
  };
  const button = (label: string, action: () => Promise<Changed>, blocks: boolean, success: string, failure: string) => {
    const act = async () => {
      const { changed, revision } = await action();
      // If nothing has changed, the revision is that of somebody else's change. A change
      // that holds only on this node has none.
      setUndoable(changed && revision ? { revision, wasBlocked: !blocks } : undefined);
      setLifting(false);
      await report(blocks, success, failure);
    };
    return <button disabled={isBusy} onClick={() => run(act)}>{label}</button>;
  };
  const allowing = (label: string, hours: number, success: string, clients: Clients = {}) =>
    button(label, () => setName("allow", [name], hours * 3600, clients, liftsOwnRules), false, success, texts.remedies.stillBlocked(name));
  const blocking = (label: string, clients?: Clients) =>
    button(label, () => setName("block", [name], 0, clients ?? {}, liftsOwnRules), true, texts.remedies.blocked(name, clients && scope(clients)), texts.remedies.stillAnswered(name));
  if (first.problems.length) return <Problems of={first.problems} />;
  // Buttons for the device that came later would move the others under the user's finger.
  if (!clients.value && !clients.problems.length) return <p class="dim">{t.loading}</p>;
  const steps = (lines: string[]) => <pre class="explanation">{lines.map(readable).join("\n")}</pre>;
  const scopes = scopesIn((later ?? first.value)?.view);
  return (
    <Contents of={later ? { ...first, value: later } : first}>
      {({ lines, blocked_by: list, block_reason: reason, is_resolved: isResolved, failure, cure }) => (
        <>
          {told && (
            <div class="outcome" ref={reveal}>
              <p role="status">{told}</p>
              {undoable && <button disabled={isBusy} onClick={() => run(() => undo(undoable))}>{t.undo}</button>}
            </div>
          )}
          {asked.isBrief && !told && !list && <p>{texts.remedies.notBlocked}</p>}
          {list && <p class="warning">{t.views.blockedBy(readable(reason ?? list))}</p>}
          {failure && <p class="failure"><b class="warning">{readable(failure)}</b> {cure}</p>}
          {may("settings") && list && (
            <div class="tools remedies" ref={asked.isBrief ? reveal : undefined}>
              {scopes.map((each) => allowing(t.views.allow(scope(each)), 1, t.views.allowed(name, scope(each)), each))}
              {allowing(scopes.length ? t.views.allowAll : t.activity.allowHour, 1, t.activity.allowed(name))}
              {scopes.map((each) => allowing(t.queries.allowIn(scope(each)), 0, t.queries.allowed(name, scope(each)), each))}
              {allowing(scopes.length ? t.queries.allowAll : t.queries.allow, 0, t.queries.allowed(name))}
            </div>
          )}
          {may("settings") && !list && isResolved && (
            <div class="tools">
              {scopes.map((each) => blocking(t.views.block(scope(each)), each))}
              {blocking(t.queries.block)}
            </div>
          )}
          {all && (list || isResolved) && <LiftOwnRules of={{}} all={all} isChecked={liftsOwnRules} onChange={setLifting} />}
          <Problems of={problems} />
          {asked.isBrief ? <details class="answer-steps"><summary>{texts.remedies.steps}</summary>{steps(lines)}</details> : steps(lines)}
        </>
      )}
    </Contents>
  );
}

/** Asks for whom to explain, if there are views or devices. */
export function ClientField() {
  const devices = useLoad(loadDevices, []).value ?? [];
  if (!knownViews.value.length && !devices.length) return null;
  return (
    <label>
      {t.views.client}
      <input name="client" list="views" placeholder={t.views.clientHint} autocapitalize="none" />
      <datalist id="views">
        {knownViews.value.map(({ name, configured }) => configured && <option key={name} value={name} />)}
        {devices.map(({ name }) => <option key={`device ${name}`} value={name} />)}
      </datalist>
    </label>
  );
}

/** Return what stands in the `ClientField` of a form that was sent. */
export const clientIn = (event: SubmitEvent): string => String(new FormData(event.target as HTMLFormElement).get("client") ?? "").trim();
