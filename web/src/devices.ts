// The devices that have a name, and the clients that could be given one.
import { type Device, get, type Problem, type Query, type Traffic } from "./api";
import type { components } from "./openapi";
import { link } from "./route";

type Lan = components["schemas"]["Lan"];
/** A device to choose, with the IP *address* at which it was seen. */
export type Candidate = { device: Device; isNew: boolean; address?: string | undefined };

export const IDENTIFIERS = ["addresses", "macs", "ids"] as const;
export const NEW: Device = {
  name: "",
  addresses: [],
  macs: [],
  ids: [],
  roaming: false,
  view: null,
};
const MAC = /^[0-9a-f]{2}([:-][0-9a-f]{2}){5}$/i;

export const listDevices = async () => (await get<{ devices: Device[] }>("/v1/devices")).devices;
export const pathOf = (name: string) => `/v1/devices/${encodeURIComponent(name)}`;
export const identifiersOf = (device: Device) => IDENTIFIERS.flatMap((key) => device[key]);
export const rulesLink = (device: string) =>
  `${link("blocking")}?${new URLSearchParams({ device })}`;

/** Return a new device with an IP or MAC *address*. */
export const deviceAt = (address: string, name?: string | null): Device => ({
  ...NEW,
  name: name ?? "",
  [MAC.test(address) ? "macs" : "addresses"]: [address],
});

/** Return the field that makes a new device take over the rules of the *address* it was seen at. */
export const seenAt = (address?: string) => ({ seen_at: address ? [address] : null });

/** Return the hosts in the node's networks; none if the node can't read its neighbour table. */
const listNeighbours = () =>
  get<Lan>("/v1/lan").then(
    ({ clients }) => clients,
    () => [],
  );

const listRecentClients = () =>
  get<Traffic>("/v1/statistics", { span: "24h" }).then(
    ({ history }) => history.top?.clients ?? [],
    () => [],
  );

/** Return the devices to choose from. Each is only in the first group that has it. */
export async function listCandidates(): Promise<Record<"named" | "lan" | "recent", Candidate[]>> {
  const [named, lan, recent] = await Promise.all([
    listDevices(),
    listNeighbours(),
    listRecentClients(),
  ]);
  const listed = new Set([
    ...named.flatMap(identifiersOf),
    ...lan.flatMap(({ mac, addresses }) => [mac, ...addresses]),
  ]);
  return {
    named: named.map((device) => ({ device, isNew: false })),
    lan: lan
      .filter(({ device }) => !device)
      .map(({ mac, name, addresses }) => ({
        device: deviceAt(mac, name),
        isNew: true,
        address: addresses[0],
      })),
    recent: recent
      // A key that is not an address is the id of a device that has been removed.
      .filter(({ key }) => !listed.has(key) && /[.:]/.test(key))
      .map(({ key, device }) => ({ device: deviceAt(key, device), isNew: true })),
  };
}

/** Return the device that has sent *query*. */
export async function senderOf(query: Query): Promise<Candidate> {
  const { client, device_id: id, device: name } = query;
  const [named, lan] = await Promise.all([listDevices(), listNeighbours()]);
  // Where there is an id or a MAC address, the address may be that of a router or change soon.
  const key =
    id || query.mac || lan.find(({ addresses }) => addresses.includes(client))?.mac || client;
  const known = named.find((each) =>
    query.is_named ? each.name === name : identifiersOf(each).includes(key),
  );
  const device = id ? { ...NEW, name: name ?? "", ids: [id] } : deviceAt(key, name);
  return { device: known ?? device, isNew: !known, address: client };
}

/** Return a problem of the setting `devices` without the path into that setting. */
export const withoutPath = (problem: Problem): Problem => ({ ...problem, where: "" });
