"""The plans for the manual's examples of hosting zones."""

import sys

from tests.end_to_end.pages.plan import (
    FOR_ANOTHER_PROGRAM,
    INTERNET,
    NO_ENGINE,
    SHOWN,
    TOKEN,
    Plan,
)

ANCHORS = r"""
anchor='trust-anchors { example.com static-ds \1 \2 \3 "\4"; };'
ctl DNSSEC example.com | sed -En "s/.* IN DS (\S+) (\S+) (\S+) (\S+)/$anchor/p" >anchors
"""

PLANS = {
    "zones.md": Plan(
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
    "zone-files.md": Plan(
        needs=("dnssec-keygen", "dnssec-signzone", "jq", "named", "rndc"),
        before={
            "$ ctl LOAD /etc/bind/db": "zone_file example.org >/etc/bind/db.example.org",
            "dig @192.0.2.53": "start_old_bind; mkdir /etc/zones",
            "$ ctl RELOAD": "edit_a_listed_file",
            "$ dnssec-signzone": "make_a_zone_to_sign",
            "$ ctl LOAD /etc/zones/example.net": "make_a_wrong_digest",
        },
        after={"dig @192.0.2.53": "systemctl stop named"},
        configured=('"zone_files"',),
    ),
    "records.md": Plan(after={"ctl SETTINGS round_robin": "ctl SETTINGS round_robin default"}),
    "zone-checks.md": Plan(
        left_out={"$ ctl CHECK": "test_zone_checks.py has an Internet for it"},
    ),
    "console.md": Plan(
        needs=("ipv6", "jq", "nc"),
        before={
            "REPLACE: zone=": "zone_file lab.example.com >lab.zone; ctl LOAD lab.zone",
            "BEGIN": "ctl ADD: www.example.org A 192.0.2.7",
            "ctl - <changes.txt": r"printf 'BEGIN\nADD: example.com TXT b\nCOMMIT\n' >changes.txt",
            "ctl SETTINGS >settings.txt": "start_another_cluster",
        },
        after={
            "ctl SETTINGS >settings.txt": "ctl -c other-cluster.json SETTINGS | cmp settings.txt"
        },
        typed_into={"ADD: www": "ctl -", "REPLACE: zone=": "ctl -"},
    ),
    "web-page.md": Plan(),
    "delegations.md": Plan(
        before={
            "$ ctl DELEGATE lab.example.com": "ctl ADD: db.lab.example.com 300 A 192.0.2.7",
            "api -X": TOKEN,
        },
    ),
    "views.md": Plan(
        before={
            "ctl ADD: intranet": "ip address add 10.0.0.9/8 dev lo",
            "ctl POOL add": """
                ip address add 192.0.2.102/24 dev lo
                tests_python -m http.server -b 192.0.2.102 80 >/dev/null 2>&1 </dev/null &
            """,
            "api -X PUT": TOKEN,
        },
    ),
    "dnssec.md": Plan(
        before={
            "$ cat anchors": ANCHORS,
            "dnssec-verify": "ctl ADD: store.example.com ALIAS intranet.example.com",
        },
        left_out={
            "ctl DNSSEC example.com on RSASHA256": "the zone is signed already",
            "$ dns-node import @127.0.0.1": "there is no old server",
            "$ dns-node import-keys": "there is no old server",
        },
    ),
    "transfers.md": Plan(
        left_out={
            "zone:": FOR_ANOTHER_PROGRAM,
            "zone ": FOR_ANOTHER_PROGRAM,
        },
    ),
    "transfers.md#backends": Plan(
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
    "directadmin.md": Plan(
        needs=("jq",),
        before={
            "$ ctl ACCOUNT add da1": "systemctl restart dns-node",
            "$ ctl ZONE list": "ip address add 203.0.113.5/32 dev lo; save_a_zone da1_e3e7…",
            "$ dns-node import": "install_directdnsonly",
        },
        files={"SETTINGS directadmin.servers": "servers.txt"},
        configured=('"nodes"',),
        left_out={'echo "action=rewrite': "there is no DirectAdmin", "$ docker compose": NO_ENGINE},
    ),
    "moving.md": Plan(
        needs=("knotd", "named", "nsd", "pdns_server", "pdnsutil", "rndc", "rsync"),
        before={
            "$ dns-node import /etc/bind": "ctl DROP example.com; start_old_bind",
            "dns-node import /etc/nsd": "start_old_nsd",
            "dns-node import /etc/knot": "start_old_knot",
            "dns-node import http": "start_old_powerdns",
            "dns-node import @192.0.2.53": "add_a_catalog_to_bind",
            "rsync": "let_rsync_stay_here",
        },
    ),
    "accounts.md": Plan(left_out={"id=$(kcadm.sh": "test_keycloak.py has it"}),
    "http.md": Plan(
        before={'  {"do": "hide"': "ctl VIEW add office 10.0.0.0/8"},
        left_out={
            "openssl x509": "the node of the test has no HTTPS for other machines",
            "curl --cacert": "the node of the test has no HTTPS for other machines",
            '"preconditions"': SHOWN,
            '{"title"': SHOWN,
        },
    ),
    "updates.md": Plan(
        before={
            "$ nsupdate": "ctl ACCOUNT office tsig hmac-sha256:u0Gk…= allow update on example.com\n"
            """echo 'key "office" { algorithm hmac-sha256; secret "u0Gk…="; };' >office.key""",
        },
        files={"dns_rfc2136_server": "/etc/letsencrypt/rfc2136.ini"},
        left_out={
            '  "DhcpDdns"': "test_dhcp.py has it",
            '"dhcp-ddns"': "test_dhcp.py has it",
            "ddns-update-style": "test_dhcp.py has it",
            "certbot certonly": "test_certificates.py has it",
            "apt install": "the package index can't be reached",
            "/opt/dns-node/bin/pip": "the package index can't be reached",
            "ln -s": "the Debian package is not installed",
            "FROM dns-node": FOR_ANOTHER_PROGRAM,
            '"kerberos"': "test_kerberos.py has it",
            "kinit": "test_kerberos.py has it",
        },
    ),
    "powerdns-api.md": Plan(
        before={
            "export DNS_NODE_TOKEN": f"""
                PATH=$PATH:{sys.prefix}/bin
                mkdir zones
                printf 'www:\\n  type: A\\n  value: 192.0.2.9\\n' >zones/example.com.yaml
            """,
        },
        files={"providers:": "/root/reader/config.yaml"},
        left_out={
            "export PDNS_API_URL": "test_certificates.py has it",
            "export PDNS_Url": "test_certificates.py has it",
            "pip install": "the package index can't be reached",
            'provider "dns"': "test_terraform.py has it",
            "$ terraform init": "test_terraform.py has it",
            "kubectl": "test_external_dns.py has it",
            "args:": "test_external_dns.py has it",
        },
    ),
    "configuration.md": Plan(
        before={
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
