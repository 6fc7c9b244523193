"""The plans for the manual's examples of hosting zones."""

from tests.end_to_end.pages.plan import (
    FOR_ANOTHER_PROGRAM,
    INTERNET,
    SHOWN,
    Plan,
)

ANCHORS = r"""
anchor='trust-anchors { example.com static-ds \1 \2 \3 "\4"; };'
ctl DNSSEC example.com | sed -En "s/.* IN DS (\S+) (\S+) (\S+) (\S+)/$anchor/p" >anchors
"""
XFER = "6vJQ0gBT9U3qKHpZ0xcTtHtFZ8nVCWyJmR5n4yq0s2c="

PLANS = {
    "tutorials/zones.md": Plan(
        needs=INTERNET,
        before={"./dns-node -n": "go_to_a_clone", "rm -r": "exit_in_all_terminals"},
        after={
            "./dns-node -n": "wait_for_terminals Ready",
            "rm -r": "rmdir data",
            "$ ctl UNDO": "has_address 10053 www.example.org 192.0.2.7",
        },
        own_words={
            "./dns-node -n": "in_a_terminal ./dns-node -n",
            "UNDO 16": "UNDO $(ctl STATUS | sed -n 's/^revision: //p')",
        },
    ),
    "guides/zone-files.md": Plan(
        needs=("dnssec-keygen", "dnssec-signzone", "jq", "named", "rndc"),
        before={
            "$ ctl LOAD /etc/bind/db": "zone_file example.org >/etc/bind/db.example.org",
            "dig @192.0.2.53": "start_old_bind; mkdir /etc/zones",
            "$ ctl RELOAD": "edit_a_listed_file",
            "$ dnssec-signzone": "make_a_zone_to_sign",
        },
        after={"dig @192.0.2.53": "systemctl stop named"},
        configured=('"zone_files"',),
        left_out={'"zone_files": [{"file": "parked': SHOWN},
    ),
    "guides/zones-as-code.md": Plan(
        needs=("git",),
        before={"$ git init": "export GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=reader"},
        own_words={"UNDO 14": "UNDO $(ctl STATUS | sed -n 's/^revision: //p')"},
        left_out={"export DNS_NODE_URL": SHOWN},
    ),
    "guides/records.md": Plan(
        after={"ctl SETTINGS round_robin": "ctl SETTINGS round_robin default"}
    ),
    "guides/scheduling.md": Plan(
        own_words={"2027-06-05T22:00Z": "$(date -u -d tomorrow +%FT%RZ)"},
    ),
    "guides/zone-checks.md": Plan(
        left_out={"$ ctl CHECK": "test_zone_checks.py has an Internet for it"},
    ),
    "reference/console.md": Plan(
        needs=("ipv6", "jq", "nc"),
        before={
            "REPLACE: zone=": "zone_file lab.example.com >lab.zone; ctl LOAD lab.zone",
            "BEGIN": "ctl ADD: www.example.org A 192.0.2.7",
            "ctl - <changes.txt": r"printf 'BEGIN\nADD: example.com TXT b\nCOMMIT\n' >changes.txt",
            "ctl SETTINGS >settings.txt": "start_another_cluster",
        },
        after={
            "ctl SETTINGS >settings.txt": "ctl -c other-cluster.json SETTINGS | grep -v '^# Not in'"
            " | cmp <(grep -v '^# Not in' settings.txt)"
        },
        typed_into={"ADD: www": "ctl -", "REPLACE: zone=": "ctl -"},
        left_out={"The script on standard input": SHOWN},
    ),
    "guides/delegations.md": Plan(
        before={
            "$ ctl DELEGATE lab.example.com": "ctl ADD: db.lab.example.com 300 A 192.0.2.7",
        },
    ),
    "guides/views.md": Plan(
        before={"ctl ADD: intranet": "ip address add 10.0.0.9/8 dev lo"},
    ),
    "guides/pools.md": Plan(
        before={
            "ctl POOL add": """
                ip address add 192.0.2.102/24 dev lo
                tests_python -m http.server -b 192.0.2.102 80 >/dev/null 2>&1 </dev/null &
            """,
        },
    ),
    "guides/dnssec.md": Plan(
        before={
            "$ cat anchors": ANCHORS,
            "dnssec-verify": "ctl ADD: store.example.com ALIAS intranet.example.com",
        },
        left_out={
            "$ dns-node import @127.0.0.1": "there is no old server",
            "$ dns-node import-keys": "there is no old server",
        },
    ),
    "reference/signing.md": Plan(
        before={"$ ctl LOAD /etc/zones/example.net": "mkdir -p /etc/zones; make_a_wrong_digest"},
    ),
    "guides/transfers.md": Plan(
        needs=("named", "rndc"),
        before={"ctl ZONE primaries example.org 192.0.2.54": f"start_another_primary {XFER}"},
        after={
            "ctl ZONE primaries example.org 192.0.2.54": "soon answers 192.0.2.1 mail.example.org"
        },
        left_out={
            "zone:": FOR_ANOTHER_PROGRAM,
            "zone ": FOR_ANOTHER_PROGRAM,
        },
    ),
    "guides/backends.md": Plan(
        needs=("jq", "mariadb", "mariadb-install-db", "mariadbd", "named", "rndc"),
        before={
            "install -d -o dns-node /var/lib/bind": """
                add_the_user
                start_bind 'listen-on port 5300 { 127.0.0.1; }; recursion no;'
            """,
            "CREATE DATABASE": "start_mariadb",
        },
        after={'"backends"': "systemctl restart dns-node"},
        configured=('"backends"',),
        typed_into={"CREATE DATABASE": "mariadb"},
        left_out={
            ".:5301": "tests/integrations/backends has it",
        },
    ),
    "guides/moving.md": Plan(
        needs=("knotd", "named", "nsd", "pdns_server", "pdnsutil", "rndc", "rsync"),
        before={
            "$ dns-node import /etc/bind": "ctl DROP example.com; start_old_bind",
            "dns-node import /etc/nsd": "start_old_nsd",
            "dns-node import /etc/knot": "start_old_knot",
            "dns-node import http": "start_old_powerdns",
            "dns-node import @192.0.2.53": "add_a_catalog_to_bind",
            "rsync": "let_rsync_stay_here",
        },
        after={"$ dns-node import /etc/bind": "dns-node import @127.0.0.1 example.org --replace"},
    ),
    "reference/configuration.md": Plan(
        before={
            "$ dns-node check": "mkdir -p zone-files;"
            " zone_file example.com >zone-files/example.com.zone;"
            " zone_file example.org >exported.txt",
            "DNS_NODE_QUERY_LOC": "systemctl stop dns-node; ln -s /opt/dns-node/bin/dns-node .",
        },
        after={"DNS_NODE_QUERY_LOC": "systemctl start dns-node"},
        files={'    "2": {"raft_loc"': "dns-config.json"},
        own_words={
            "DNS_NODE_QUERY_LOC=": "echo exit | DNS_NODE_QUERY_LOC=",
            # These two are for other shells.
            "source <(dns-node completion zsh)": "dns-node completion zsh",
            "fish | source": "fish",
        },
    ),
}
