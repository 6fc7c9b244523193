// Finds the pools that have an address, served or not, and replaces it in them.
import { get, type PoolState } from "../api";
import { type Content, type Edit, EMPTY, POOL, shown } from "../drafts";
import { knownPools } from "../pools";
import { replaceValues } from "../reading";
import type { Hit } from "./hit";

const typeOf = (address: string) => (address.includes(":") ? "AAAA" : "A");

/** Return the pools that have the member *text*. */
export async function searchPools(text: string): Promise<PoolState[]> {
  if (!knownPools.value.length || !/^[\da-f.:]{2,64}$/i.test(text)) return [];
  return (await get<{ pools: PoolState[] }>("/v1/pools", { member: text })).pools;
}

/** Return the result of the search for a pool that has the member *text*. */
export function hitOf({ name, zone, pool }: PoolState, text: string): Hit {
  const type = typeOf(text);
  const members = pool.members.map(({ address }) => address);
  const records = members.filter((address) => typeOf(address) === type);
  return { name, zone, type, ttl: pool.ttl, records, pool: true, view: undefined, members };
}

/** Return whether *hit* shows addresses that the pool has published, for all clients or a view. */
export const isPublishedBy = ({ name, zone, pool }: PoolState, hit: Hit): boolean =>
  hit.name.toLowerCase() === name &&
  hit.zone === zone &&
  ["A", "AAAA"].includes(hit.type) &&
  (!hit.view ||
    pool.members.some(({ view, address }) => view === hit.view && hit.records.includes(address)));

/** Return the edits that put `to` in place of the member `from`, and the node's remarks. */
export async function planPools(hits: Hit[], from: string, to: string) {
  const pools = hits.flatMap(({ name, members }) => {
    // Without a zone, the draft is not a row of the zone's table.
    const place = { name, type: POOL };
    return members ? [{ place, seen: { ...EMPTY, records: members } }] : [];
  });
  const membersOf = ({ place, seen }: (typeof pools)[number]) => shown(place, seen).records;
  const addresses = [...new Set(pools.flatMap(membersOf))];
  if (!addresses.length) return { edits: [], problems: [], warnings: [] };
  const sets = addresses.map((each) => ({ zone: ".", type: typeOf(each), records: [each] }));
  const { records, problems, warnings } = await replaceValues(sets, from, to);
  const replaced = new Map(addresses.map((address, n) => [address, records[n]?.[0]]));
  const newAddress = (address: string) => replaced.get(address) ?? address;
  const update = (now: Content) => ({ ...now, records: now.records.map(newAddress) });
  const edits = pools
    .filter((pool) => membersOf(pool).some((address) => newAddress(address) !== address))
    .map((pool): Edit => ({ ...pool, update }));
  return { edits, problems, warnings };
}
