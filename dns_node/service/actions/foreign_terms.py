"""Translates the commands and settings of BIND, nsupdate, PowerDNS, Pi-hole and psql."""

from typing import Final

_TERMS: Final = {
    "rndc": "The verbs STATUS, RELOAD, FLUSH, ZONE, RETRANSFER, DNSSEC and NTA replace rndc.",
    "pdnsutil pdns_control": "See HELP ZONE, HELP ADD, HELP EXPORT, HELP CHECK and HELP DNSSEC.",
    "pihole": "See HELP BLOCK, HELP ALLOW, HELP LIST, HELP BLOCKING, HELP LOCAL and HELP QUERIES.",
    "nsupdate send save sync freeze thaw": (
        "ADD, REMOVE and REPLACE take effect and are stored at once, or after BEGIN, at COMMIT."
    ),
    "prereq": "To make a change depend on the state that you saw, add if-revision=N.",
    "named-checkzone check-zone": (
        "CHECK ZONE checks a served zone. For a file, write: LOAD FILE replace dry-run"
    ),
    "named-checkconf": "To check a configuration, run this in a shell: dns-node check -c FILE",
    "named.conf teleporter": "SETUP import shows how to move from another server.",
    "backup pg_dump": "To make a backup, run this in a shell: dns-node backup FILE",
    "reconfig": "RELOAD reads the configuration and the zone files again.",
    "addzone delzone zonestatus create-zone delete-zone list-all-zones": "See HELP ZONE.",
    "add-record delete-rrset replace-rrset edit-zone": "See HELP ADD, HELP REMOVE or HELP REPLACE.",
    "list-zone select \\d \\dt \\l": "ZONE list shows the zones, and EXPORT ZONE their records.",
    "load-zone $origin $ttl": "To load a zone file, write: LOAD FILE",
    "secure-zone dnssec-policy dnssec-signzone": "To sign a zone, write: DNSSEC ZONE on",
    "flushname flushtree": "See HELP FLUSH.",
    "querylog tail": "QUERIES shows the query log; see also HELP logging.keep_queries.",
    "gravity": "To download the block lists again, write: LIST update",
    "\\q logout": "Ctrl-D closes the console.",
    "allow-transfer allow-axfr-ips": "See HELP transfers.rules, and for TSIG keys, HELP ACCOUNT.",
    "allow-update update-policy grant tsig-keygen": "For rights and keys, see HELP ACCOUNT.",
    "also-notify": "See HELP transfers.notify.",
    "masters slave": "For a secondary zone, see HELP transfers.secondaries.",
    "allow-query": "See HELP access.query.",
    "allow-recursion allow-from": "See HELP access.recursion.",
    "acl match-clients": "For rights, see HELP access; for groups of clients, HELP VIEW.",
    "forwarders forward-zones": "See HELP recursion.upstreams, and for one domain, HELP ROUTE.",
    "rpz response-policy": "See HELP recursion.policy.zones.",
    "max-cache-size max-cache-ttl": "See HELP recursion.cache.",
    "listen-on local-address": "Set nodes.ID.query_loc in the node's configuration file.",
}
HINTS: Final = {term: hint for terms, hint in _TERMS.items() for term in terms.split()}
"""Maps each term, in lower case, to a sentence that names its equivalent here."""
