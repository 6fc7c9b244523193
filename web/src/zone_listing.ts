// Lists zones without the uploaded block lists, which the node stores as zones.
import { signal } from "@preact/signals";
import { get, type Zones } from "./api";

const lists = signal(0);

export async function listZones(query: Parameters<typeof get>[1]): Promise<Zones> {
  const page = await get<Zones>("/v1/zones", { ...query, lists: "false" });
  lists.value = page.lists_left_out ?? 0;
  return page;
}

/** Return the node's *total* of zones, less the lists among them. */
export const withoutLists = (total: number): number => total - lists.value;
