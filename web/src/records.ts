// Record types with special rules, and names within a zone.

/** Types of which a name has one record (RFC 1034 section 3.6.2, RFC 6672 section 2.4). */
export const SINGLE = ["CNAME", "DNAME", "ALIAS"];

export const OF_SIGNER = ["RRSIG", "NSEC", "NSEC3", "NSEC3PARAM"];

/** Return whether records of *type* only come with signing, and the *search* does not name the type. */
export const isClutter = (type: string, search: string) => OF_SIGNER.includes(type) && !search.toUpperCase().split(/\s+/).includes(type);

/** Return whether the absolute *name*, in any letter case, is that of *zone* or ends with it. */
const isIn = (name: string, zone: string) => zone === "." || `.${name}`.toLowerCase().endsWith(`.${zone}`);

/** Return *name* without its zone, "@" for the zone itself. */
export function relative(name: string, zone: string): string {
  return isIn(name, zone) ? name.slice(0, -zone.length).replace(/\.$/, "") || "@" : name;
}
