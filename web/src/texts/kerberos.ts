// The texts about updates with Kerberos.

export const texts = {
  title: "Updates with Kerberos",
  none: "Machines in Active Directory or FreeIPA can register their own names. To set this up, put kerberos.keytab into the configuration file of each node.",
  keytab: (path: string) => `This node accepts tickets for the keys in ${path}.`,
  keys: "Keys in the keytab",
  version: (version: number) => `version ${version}`,
  allow: "Let machines change their own names",
  means:
    "Each machine of the realm may then change the A and AAAA records of its own name in the zone. The rule goes into a new account.",
  fields: {
    account: ["Account", "machines"],
    zone: ["Zone", "ad.example.com"],
    realm: ["Realm", "AD.EXAMPLE.COM"],
  },
};
