// The labels of the fields of record data. The node splits and joins the data, in this order.
import type { FieldKinds } from "../field_kinds";

export type Field = { label: string; hint: string; kind?: Kind; size?: "short" | "long" };

type Kind = FieldKinds[keyof FieldKinds][number];
type Labels<Kinds> = { [Part in keyof Kinds]: Field & { kind: Kinds[Part] } };

function ofKind<K extends Kind>(kind: K, size?: Field["size"]) {
  return (label: string, hint: string) => ({ kind, label, hint, size });
}

const number = ofKind("number", "short");
const word = ofKind("word", "short");
const duration = ofKind("duration", "short");
const host = ofKind("host");
const mailbox = ofKind("mailbox");
const string = ofKind("string");
const parameters = ofKind("parameters");
const digest = ofKind("digest", "long");

const SERVICE: Labels<FieldKinds["SVCB"]> = [
  number("Priority", "1"),
  host("Target", "."),
  parameters("Parameters", "alpn=h2,h3"),
];

/** The type check fails unless these are exactly the fields that the node reads. */
const FIELDS: { [Type in keyof FieldKinds]: Labels<FieldKinds[Type]> } = {
  ALIAS: [host("Target", "www.example.net")],
  CNAME: [host("Target", "www.example.com")],
  DNAME: [host("Target", "example.net")],
  MX: [number("Priority", "10"), host("Mail server", "mail.example.com")],
  NS: [host("Name server", "ns1.example.com")],
  PTR: [host("Host name", "host.example.com")],
  SRV: [
    number("Priority", "10"),
    number("Weight", "5"),
    number("Port", "443"),
    host("Server", "server.example.com"),
  ],
  CAA: [number("Flags", "0"), word("Tag", "issue"), string("Value", "letsencrypt.org")],
  SOA: [
    host("Primary name server", "ns1.example.com"),
    mailbox("Email address", "hostmaster@example.com"),
    number("Serial", "1"),
    duration("Refresh", "1h"),
    duration("Retry", "10m"),
    duration("Expire", "2w"),
    duration("Negative TTL", "5m"),
  ],
  TLSA: [
    number("Usage", "3"),
    number("Selector", "1"),
    number("Matching type", "1"),
    digest("Certificate data", "hexadecimal digits"),
  ],
  SSHFP: [
    number("Algorithm", "4"),
    number("Fingerprint type", "2"),
    digest("Fingerprint", "hexadecimal digits"),
  ],
  DS: [
    number("Key tag", "12345"),
    word("Algorithm", "13"),
    number("Digest type", "2"),
    digest("Digest", "hexadecimal digits"),
  ],
  HTTPS: SERVICE,
  SVCB: SERVICE,
};

/** All other types have one field with the whole data. */
const WHOLE: Record<string, Field> = {
  A: { label: "IPv4 address", hint: "192.0.2.1" },
  AAAA: { label: "IPv6 address", hint: "2001:db8::1" },
  TXT: { label: "Text", hint: "v=spf1 mx -all", size: "long" },
};
const DATA: Field = { label: "Data", hint: "", size: "long" };

/** Return the fields of a form for one record of `type`. */
export function fieldsOf(type: string): Field[] {
  return type in FIELDS ? FIELDS[type as keyof FieldKinds] : [WHOLE[type] ?? DATA];
}
