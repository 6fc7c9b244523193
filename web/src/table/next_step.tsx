// Asks for the addresses of the name servers that are inside their zone, one after the other.
import type { Changed } from "../api";
import { draftAt, readContent, shown } from "../drafts";
import { useLoad } from "../parts/loading";
import { shownName } from "../reading";
import { relative } from "../records";
import { texts } from "../texts/records";

/** A name with one of these types has an address, or can't be given one. */
const ADDRESS_TYPES = ["A", "AAAA", "ALIAS", "CNAME"];
/** The codes of the node's warnings about the records of a new zone. */
const WARNING_CODES = ["zone_file", "mistake"];

/** Returns whether `server` has a published address, of its own or from a wildcard beside it. */
async function hasAddress(server: string): Promise<boolean> {
  for (const name of [server, server.replace(/^[^.]+/, "*")]) {
    const found = await Promise.all(ADDRESS_TYPES.map((type) => readContent({ name, type })));
    if (found.some(({ records }) => records.length)) return true;
  }
  return false;
}

/** Returns the published name servers of `zone` that are inside it and have no address. */
async function findServersWithoutAddress(zone: string): Promise<string[]> {
  const { records } = await readContent({ zone, name: zone, type: "NS" });
  const inside = records.filter((server) => relative(server, zone) !== server);
  const found = await Promise.all(inside.map(hasAddress));
  return inside.filter((_, index) => !found[index]);
}

/** Returns the `reply` to the creation of `zone` without the warnings that `NextStep` replaces. */
export async function withoutAddressWarnings(zone: string, reply: Changed): Promise<Changed> {
  if (!reply.messages?.length) return reply;
  const servers = await findServersWithoutAddress(zone).catch(() => []);
  // Other warnings name the zone itself too.
  const names = servers.map((server) => server.toLowerCase()).filter((name) => name !== zone);
  const isServer = (word: string) => names.includes(word) || names.includes(`${word}.`);
  const messages = reply.messages.filter(
    ({ code, text }) => !(WARNING_CODES.includes(code) && text.split(" ").some(isServer)),
  );
  return { ...reply, messages };
}

type Props = {
  zone: string;
  /** Changes whenever the zone does. */
  version: string;
  /** The add row holds a value, which `onEnter` would give another name. */
  isBusy: boolean;
  /** Called with the name of the server, relative to the zone. */
  onEnter: (name: string) => void;
};

/** Names the first name server that has no address, neither published nor pending. */
export function NextStep({ zone, version, isBusy, onEnter }: Props) {
  const { value } = useLoad(
    async () => ({ version, servers: await findServersWithoutAddress(zone) }),
    [zone, version],
  );
  if (value?.version !== version) return null;
  const listed = draftAt({ zone, name: zone, type: "NS" })?.after.records ?? value.servers;
  const isEntered = (name: string) =>
    ADDRESS_TYPES.some((type) => shown({ zone, name, type }).records.length);
  const server = value.servers.find((name) => listed.includes(name) && !isEntered(name));
  if (!server) return null;
  return (
    <p class="next-step" role="status">
      {texts.nextStep.needsAddress(shownName(server).slice(0, -1))}{" "}
      <button
        type="button"
        class="quiet"
        disabled={isBusy}
        onClick={() => onEnter(relative(server, zone))}
      >
        {texts.nextStep.enter}
      </button>
    </p>
  );
}
