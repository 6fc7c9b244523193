// Pools: addresses that the nodes check.
import { get, type PoolState } from "./api";
import { followed } from "./live";

export const pathOf = (name: string) => `/v1/pools/${encodeURIComponent(name)}`;

export const listPools = async (): Promise<PoolState[]> => (await get<{ pools: PoolState[] }>("/v1/pools")).pools;

/** Without any, the page has no screen for them.  Their states are not kept up to date here. */
export const knownPools = followed(({ affects }) => affects?.includes("pools"), listPools);
