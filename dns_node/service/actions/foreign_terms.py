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
    "named-checkconf": "To check a configuration, run this in a shell: dns-node check -c FILE",
    "named.conf teleporter": "SETUP import shows how to move from another server.",
    "backup pg_dump": "To make a backup, run this in a shell: dns-node backup FILE",
    "reconfig": "RELOAD reads the configuration and the zone files again.",
    "addzone delzone zonestatus create-zone delete-zone list-all-zones": "See HELP ZONE.",
    "add-record delete-rrset replace-rrset edit-zone": "See HELP ADD, HELP REMOVE or HELP REPLACE.",
    "list-zone select \\d \\dt \\l": "ZONE list shows the zones, and EXPORT ZONE their records.",
    "load-zone $origin $ttl": "To load a zone file, write: LOAD FILE",
    "sign secure-zone dnssec-policy dnssec-signzone": "To sign a zone, write: DNSSEC ZONE on",
    "flushname flushtree": "See HELP FLUSH.",
    "querylog tail monitor": "QUERIES shows the query log; see also HELP logging.keep_queries.",
    "gravity": "To download the block lists again, write: LIST update",
    "\\q q bye logout": "Ctrl-D closes the console.",
    "allow-transfer allow-axfr-ips": "See HELP transfers.rules, and for TSIG keys, HELP ACCOUNT.",
    "allow-update update-policy grant tsig-keygen": "For rights and keys, see HELP ACCOUNT.",
    "also-notify": "See HELP transfers.notify.",
    "secondary secondaries slave primary primaries master masters transfer ixfr": (
        "To serve a secondary zone, see HELP transfers.secondaries and HELP RETRANSFER. To let "
        "other servers copy zones, see HELP transfers.rules and HELP transfers.notify."
    ),
    "notify": "Each change sends NOTIFY by itself; see HELP transfers.notify.",
    "restore recover": (
        "To restore a backup, run this in a shell: dns-node restore FILE. To bring back a zone or "
        "reverse a change, see HELP UNDO."
    ),
    "rename mv move": (
        "To rename a name, see its records with SHOW OLD. Then write BEGIN, ADD: NEW TYPE DATA for "
        "each record, REMOVE: OLD ANY, and COMMIT. VIEW, DEVICE and ROUTE have a subcommand rename."
    ),
    "copy cp clone": "To copy a zone, EXPORT it to a file, change the names there, and LOAD it.",
    "record rr edit change modify update": (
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
    "passwd password": "Passwords are set on the web page; LOGIN prints a link to it.",
    "whoami": "The console has all rights and no account. ACCOUNT list shows the accounts.",
    "join leave": "To add or remove a node, see HELP MEMBER.",
    "stop shutdown restart": "QUIT in its terminal, or SIGTERM, stops a node. See HELP RELOAD.",
    "cd use pwd": "There is no current zone: write whole names. ZONE list shows the zones.",
    "clear cls": "Ctrl-L clears the screen, and FLUSH all empties the caches.",
    "log debug loglevel": "QUERIES lists queries, and HISTORY changes. See also HELP logging.",
    "top": "The web page shows the top names and clients; LOGIN prints a link to it.",
    "enable disable": "See HELP BLOCKING, HELP LIST or HELP DNSSEC.",
    "unhide": "To end a HIDE, write: REMOVE: NAME TYPE view=NAME",
    "unload": "ZONE remove deletes a zone.",
    "bedtime": "See HELP BLOCKING schedule.",
    "allow-query": "See HELP access.query.",
    "allow-recursion allow-from": "See HELP access.recursion.",
    "acl match-clients": "For rights, see HELP access; for groups of clients, HELP VIEW.",
    "forwarder forwarders forward-zones": (
        "See HELP recursion.upstreams, and for one domain, HELP ROUTE."
    ),
    "rpz response-policy": "See HELP recursion.policy.zones.",
    "max-cache-size max-cache-ttl": "See HELP recursion.cache.",
    "listen-on local-address": "Set nodes.ID.query_loc in the node's configuration file.",
}
HINTS: Final = {term: hint for terms, hint in _TERMS.items() for term in terms.split()}
"""Maps each term, in lower case, to a sentence that names its equivalent here."""


def hint_for(term: str) -> str:
    """Return the hint for *term* or its singular, in any case; '' if there is none."""
    return HINTS.get(term.lower()) or HINTS.get(term.lower().removesuffix("s"), "")
