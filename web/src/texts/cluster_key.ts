// The texts about rotating the cluster key.

export const texts = {
  title: "Cluster key",
  help: "It encrypts zone keys, TSIG keys and other secrets. Rotate it if somebody else may have it.",
  rotate: "Rotate the key",
  sure: "Rotate the cluster key?",
  means: [
    "All secrets are encrypted with a new key, and all join tokens are revoked. New backups need the new key, so export it afterwards.",
    "Zone keys, TSIG keys and passwords stay the same. If the cluster key has leaked, replace them next.",
  ],
  yes: "Rotate",
};
