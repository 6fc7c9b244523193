"""Hints for tasks that have no verb, and for the commands and settings of other programs."""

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
    "named-checkconf check-config": (
        "To check a configuration, run this in a shell: dns-node check -c FILE"
    ),
    "named.conf teleporter": "SETUP import shows how to move from another server.",
    "backup pg_dump snapshot": (
        "The console makes no backups. Run this in a shell: dns-node backup FILE"
    ),
    "reconfig": "RELOAD reads the configuration and the zone files again.",
    "addzone delzone zonestatus create-zone delete-zone list-all-zones": "See HELP ZONE.",
    "add-record delete-rrset replace-rrset edit-zone": "See HELP ADD, HELP REMOVE or HELP REPLACE.",
    "table database": "Records are kept in zones; see HELP ZONE. For other data, see HELP KV.",
    "list-zone select count \\d \\dt \\l": (
        "ZONE list shows the zones, and EXPORT ZONE their records."
    ),
    "load-zone $origin $ttl": "To load a zone file, write: LOAD FILE",
    "sign secure-zone dnssec-policy dnssec-signzone dnssec-keygen": (
        "To sign a zone, write: DNSSEC ZONE on"
    ),
    "flushname flushtree": "See HELP FLUSH.",
    "querylog tail monitor": "QUERIES shows the query log; see also HELP logging.keep_queries.",
    "gravity": "To download the block lists again, write: LIST update",
    "\\q q bye logout": "To leave, type exit or press Ctrl-D.",
    "allow-transfer allow-axfr-ips": "See HELP transfers.rules, and for TSIG keys, HELP ACCOUNT.",
    "allow-update update-policy grant tsig-keygen": "For rights and keys, see HELP ACCOUNT.",
    "also-notify": "See HELP transfers.notify.",
    "secondary secondaries slave primary primaries master masters transfer ixfr": (
        "To serve a secondary zone, use ZONE add-secondary, and see HELP transfers.secondaries. "
        "To let other servers copy zones, see HELP transfers.rules and HELP transfers.notify."
    ),
    "notify": "Each change sends NOTIFY by itself; see HELP transfers.notify.",
    "recover force-new-cluster quorum majority": (
        "If a majority of the voters is lost for good, stop the node with the highest revision, "
        "and run this in a shell there: dns-node recover --force-new-cluster -n NODE -c FILE. It "
        "says what will be lost; with --yes, it forms a new cluster from that node's data. If the "
        "other nodes can come back, start them instead. For backups, see HELP restore."
    ),
    "restore": (
        "To restore a backup, run this in a shell: dns-node restore FILE. To bring back a zone or "
        "reverse a change, see HELP UNDO."
    ),
    "rename mv move": (
        "To rename a name, see its records with SHOW OLD. Then write BEGIN, ADD: NEW TYPE DATA for "
        "each record, REMOVE: OLD ANY, and COMMIT. VIEW, DEVICE and ROUTE have a subcommand rename."
    ),
    "copy cp clone": "To copy a zone, EXPORT it to a file, change the names there, and LOAD it.",
    "record rr edit change modify update alter point": (
        "SHOW and SEARCH print records. To change them, see HELP ADD, HELP REMOVE and HELP REPLACE."
    ),
    "set": "For records, see HELP REPLACE; for settings, HELP SETTINGS; for keys, HELP KV.",
    "ttl": (
        "A TTL goes before the type, as in ADD: www.example.com 300 A 192.0.2.1, which also "
        "changes the TTL of existing records. See also HELP default_ttl_s."
    ),
    "start transaction multi exec": "BEGIN starts a transaction, and COMMIT applies it.",
    "rollback": "ABORT discards an open transaction, and UNDO reverses an applied change.",
    "redo": "An UNDO is a change too: find it in HISTORY, and write UNDO REVISION.",
    "diff": "HISTORY shows what has changed, and dry-run after a line shows what it would change.",
    "token tsig": "Tokens and TSIG keys belong to accounts; see HELP ACCOUNT.",
    "key": "For TSIG keys, see HELP ACCOUNT; for zone keys, HELP DNSSEC; for values, HELP KV.",
    "passwd password": (
        "Passwords are set on the web page. LOGIN NAME reset prints a link that sets a new one."
    ),
    "whoami": "The console has all rights and no account. ACCOUNT list shows the accounts.",
    "join leave": "To add or remove a node, see HELP MEMBER.",
    "stop shutdown restart kill systemctl": (
        "QUIT in its terminal, or SIGTERM, stops a node. See HELP RELOAD."
    ),
    "cd use pwd": "There is no current zone: write whole names. ZONE list shows the zones.",
    "clear cls": "Ctrl-L clears the screen, and FLUSH all empties the caches.",
    "log debug loglevel": "QUERIES lists queries, and HISTORY changes. See also HELP logging.",
    "top": "The web page shows the top names and clients; LOGIN prints a link to it.",
    "enable disable": "See HELP BLOCKING, HELP LIST or HELP DNSSEC.",
    "unhide": "To end a HIDE, write: REMOVE: NAME TYPE view=NAME",
    "unload": "ZONE remove deletes a zone.",
    "healthcheck health-check weight failover": "Pools check and weigh addresses; see HELP POOL.",
    "drain undrain": "POOL pause NAME ADDRESS takes an address out of a pool; POOL resume ends it.",
    "put exists incr expire hset hget watch scan redis-cli": (
        "The key-value store has only KV get, KV set and KV remove."
    ),
    "etcdctl": "See HELP KV, HELP MEMBER and HELP STATUS.",
    "knotc nsd-control unbound-control rec_control": (
        "See HELP STATUS, HELP ZONE, HELP RELOAD and HELP FLUSH."
    ),
    "promote stepdown step-down transfer-leader transfer-leadership": "See HELP MOVE-LEADER.",
    "start-node": "To start a node, run this in a shell: dns-node -n NODE -c FILE",
    "nameserver": (
        "A zone's name servers are its NS records, as in ADD: example.com NS ns2.example.net. "
        "For the nodes of the cluster, see HELP MEMBER."
    ),
    "host": "LOCAL add NAME ADDRESS names a machine in your network; ADD: adds a record.",
    "server": "For nodes, see HELP MEMBER; for forwarders, HELP recursion.upstreams.",
    "web ui gui dashboard": "LOGIN prints a link to the web page.",
    "doh dot doq tls": "See HELP encrypted_dns and HELP CERTIFICATE.",
    "dhcp": "There is no DHCP server here. To name clients, see HELP DEVICE and HELP LOCAL.",
    "safesearch safe-search": "See HELP BLOCKING safe-search.",
    "increase-serial": "Each change of a zone raises its serial.",
    "bedtime": "See HELP BLOCKING schedule.",
    "allow-query": "See HELP access.query.",
    "allow-recursion allow-from": "See HELP access.recursion.",
    "acl match-clients": "For rights, see HELP access; for groups of clients, HELP VIEW.",
    "forwarder forwarders forward-zones upstream": (
        "See HELP recursion.upstreams, and for one domain, HELP ROUTE."
    ),
    "rpz response-policy": "See HELP recursion.policy.zones.",
    "max-cache-size max-cache-ttl": "See HELP recursion.cache.",
    "listen-on local-address port": "Set nodes.ID.query_loc in the node's configuration file.",
}
HINTS: Final = {term: hint for terms, hint in _TERMS.items() for term in terms.split()}
"""Maps each term, in lower case, to a sentence that names its equivalent here."""


def hint_for(term: str) -> str:
    """Return the hint for *term* or its singular, in any case; '' if there is none."""
    return HINTS.get(term.lower()) or HINTS.get(term.lower().removesuffix("s"), "")
