// Where clients reach the DNS port of this node, for commands and files that the user copies.
import type { Status } from "./api";

const isLoopback = (address: string) => /^(127\.|\[::1\])/.test(address);

/** Return one of the node's addresses. The browser's host name stands in for a wildcard. */
export function dnsAddress(status: Status | undefined): { host: string; port: string } {
  const addresses = status?.dns ?? [];
  const best = addresses.find((each) => !isLoopback(each)) ?? addresses[0] ?? "0.0.0.0:53";
  const colon = best.lastIndexOf(":");
  const isWildcard = /^(0\.0\.0\.0|\[::\]):/.test(best);
  const host = isWildcard ? location.hostname : best.slice(0, colon);
  return { host: host.replace(/^\[|\]$/g, ""), port: best.slice(colon + 1) };
}

/** Return the command that sends *question* to this node. */
export function digCommand(status: Status | undefined, question: string): string {
  const { host, port } = dnsAddress(status);
  return `dig @${host}${port === "53" ? "" : ` -p ${port}`} ${question}`;
}

/** Return the credentials file of certbot's plugin dns-rfc2136, which takes no host names. */
export function certbotCredentials(status: Status | undefined, tsig: string): string {
  const [algorithm = "", name, secret] = tsig.split(":");
  const { host, port } = dnsAddress(status);
  const isAddress = /^[\d.]+$|:/.test(host);
  return [
    `dns_rfc2136_server = ${isAddress ? host : "IP-ADDRESS-OF-A-NODE"}`,
    `dns_rfc2136_port = ${port}`,
    `dns_rfc2136_name = ${name}`,
    `dns_rfc2136_secret = ${secret}`,
    `dns_rfc2136_algorithm = ${algorithm.toUpperCase()}`,
  ].join("\n");
}
