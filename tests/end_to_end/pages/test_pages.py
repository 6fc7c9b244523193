"""What the manual tells people to type works, and prints what the manual shows."""

import re
import sys

import pytest

from tests.chaos import network as chaos
from tests.end_to_end.pages.machine import NEEDS, ROOT
from tests.end_to_end.pages.page import read_examples
from tests.end_to_end.pages.plan import (
    FOR_ANOTHER_PROGRAM,
    SHOWN,
    Check,
    Plan,
    execute,
    find_unexplained,
)
from tests.end_to_end.pages.reader import Reader
from tests.needs import need

NO_ENGINE = "there is no container engine"
NO_PODS = "no kubelet runs the pods"
INTERNET = "dnssec-keygen", "dnssec-signzone", "jq", "named"
ANCHORS = r"""
anchor='trust-anchors { example.com static-ds \1 \2 \3 "\4"; };'
ctl DNSSEC example.com | sed -En "s/.* IN DS (\S+) (\S+) (\S+) (\S+)/$anchor/p" >anchors
"""
TOKEN = """
TOKEN=$(ctl ACCOUNT reader administrator | head -1)
alias api='curl -s -H "Authorization: Bearer $TOKEN"'
"""

PLANS = {
    "updates.md": Plan(
        before={
            "$ nsupdate": "ctl ACCOUNT office tsig hmac-sha256:u0Gk…= allow update on example.com\n"
            """echo 'key "office" { algorithm hmac-sha256; secret "u0Gk…="; };' >office.key""",
        },
        files={"dns_rfc2136_server": "/etc/letsencrypt/rfc2136.ini"},
        left_out={
            "update for example.com. from": SHOWN,
            '  "DhcpDdns"': "test_dhcp.py has it",
            '"dhcp-ddns"': "test_dhcp.py has it",
            "ddns-update-style": "test_dhcp.py has it",
            "certbot certonly": "test_certificates.py has it",
        },
    ),
    "kerberos.md": Plan(
        left_out={
            "apt install": "the package index can't be reached",
            "/opt/dns-node/bin/pip": "the package index can't be reached",
            "ln -s": "the Debian package is not installed",
            "FROM dns-node": FOR_ANOTHER_PROGRAM,
            '"kerberos"': "test_kerberos.py has it",
            "kinit": "test_kerberos.py has it",
        },
    ),
    "proxies.md": Plan(
        left_out={
            '"nodes"': "test_proxies.py has it",
            "upstream": "test_proxies.py has it",
            "dns.example.net {": "test_proxies.py has it",
            "defaults": "test_proxies.py has it",
        },
    ),
    "failover.md": Plan(
        left_out={
            '"nodes"': "test_failover.py has it",
            "apt install keepalived": "test_failover.py has it",
            "apt install bird2": "test_failover.py has it",
        },
    ),
    "from-pi-hole.md": Plan(
        left_out=dict.fromkeys(
            ("dns-node import", "ctl POLICY", "ctl SETTINGS"), "test_moving_resolvers.py has it"
        ),
    ),
    "certificates.md": Plan(
        left_out={"ctl ADD: dns.example.com": "test_acme.py has it", "state: valid": SHOWN},
    ),
    "openid.md": Plan(left_out={"id=$(kcadm.sh": "test_keycloak.py has it"}),
    "http.md": Plan(
        left_out={
            "openssl x509": "the node of the test has no HTTPS for other machines",
            "curl --cacert": "the node of the test has no HTTPS for other machines",
            '{"rrsets"': SHOWN,
            '"preconditions"': SHOWN,
            '{"title"': SHOWN,
            '$ api -H "Prefer: respond-async"': "there is no large zone",
            "$ api http://127.0.0.1:8080/v1/jobs": "there is no large zone",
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
    "monitoring.md": Plan(
        before={"$ curl -s http://192.0.2.1:9153": TOKEN},
        left_out={
            "2026-12-21T02:56:23.400Z warning": SHOWN,
            '{"node": "0", "subject"': SHOWN,
            "$ api http://127.0.0.1:8080/v1/stats": "its one line is shown as several",
            "install -m644": "there is no Prometheus",
            "rule_files:": FOR_ANOTHER_PROGRAM,
            "2026-12-22T15:45:10.120Z warning": SHOWN,
        },
    ),
    "query-log.md": Plan(before={"api -o": TOKEN}, left_out={"2027-01-30T20:41:07Z": SHOWN}),
    "web-page.md": Plan(),
    "zone-checks.md": Plan(left_out={"$ ctl CHECK": "test_zone_checks.py has an Internet for it"}),
    "views.md": Plan(
        before={"ctl ADD: intranet": "ip address add 10.0.0.9/8 dev lo"},
    ),
    "reverse.md": Plan(),
    "devices.md": Plan(left_out={"cache-size=0": "test_devices.py has it"}),
    "delegations.md": Plan(
        before={
            "$ ctl DELEGATE lab.example.com dry-run": """
                ctl SETTINGS auto_zones.name_servers ns1.example.com
                ctl ADD: ns1.example.com A 192.0.2.1
                ctl ADD: db.lab.example.com 300 A 192.0.2.7
            """,
            "api -X": TOKEN,
        },
    ),
    "pools.md": Plan(
        before={
            "ctl POOL add": """
                ctl ADD: example.com TXT here
                ip address add 192.0.2.102/24 dev lo
                tests_python -m http.server -b 192.0.2.102 80 >/dev/null 2>&1 </dev/null &
            """,
            "api -X PUT": TOKEN,
        },
        left_out={"$ ctl POOL show": "the reader's cluster has one node"},
    ),
    "dnssec.md": Plan(
        before={"$ cat anchors": ANCHORS},
        left_out={
            "ctl DNSSEC example.com on RSASHA256": "the zone is signed already",
            "$ dns-node import @127.0.0.1": "there is no old server",
            "$ dns-node import-keys": "there is no old server",
            "$ ctl ZONE list": "there is no primary server",
            "YOUR TURN:": "it takes an hour",
            "$ ctl DNSSEC example.com step": "it takes an hour",
            "example.com. is not signed; it is being signed": "there is no large zone",
        },
    ),
    "transfers.md": Plan(
        left_out={
            "zone:": FOR_ANOTHER_PROGRAM,
            "zone ": FOR_ANOTHER_PROGRAM,
            "$ ctl STATUS": "the other server doesn't run",
        },
    ),
    "blocking.md": Plan(
        needs=(*INTERNET, "tsig-keygen"),
        before={
            "ctl LIST add https://lists.example/hosts": "resolve_for_the_office",
            "api -X PUT": f"{TOKEN}\necho ads.example >hosts.txt",
            "install -m640": "add_the_user",
        },
    ),
    "home.md": Plan(
        needs=INTERNET,
        before={"ctl LOCAL add": "resolve_for_the_office"},
        left_out=dict.fromkeys(("ctl SETUP", "dhcp-range", "ctl ROUTE"), "test_home.py has it"),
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
        typed_into={"ADD: www": "ctl -", "REPLACE: zone=": "ctl -", "> SETTINGS": "ctl -"},
    ),
    "zones.md": Plan(
        needs=("dnssec-keygen", "dnssec-signzone", "jq", "named", "rndc"),
        before={
            "$ ctl LOAD /etc/bind/db": "zone_file example.org >/etc/bind/db.example.org",
            "dig @192.0.2.53": "start_old_bind; mkdir /etc/zones",
            "$ ctl RELOAD": "edit_a_listed_file",
            "$ dnssec-signzone": "make_a_zone_to_sign",
            "$ ctl LOAD /etc/zones/example.net": "make_a_wrong_digest",
        },
        configured=('"zone_files"',),
    ),
    "backup.md": Plan(
        before={
            "$ dns-node key export": "type_passphrases",
            "$ api -X POST": TOKEN,
            "$ ctl HISTORY": "make_a_mistake",
            "$ ctl UNDO example.com": "make_more_mistakes",
            "$ dns-node restore": "lose_the_node",
            "ctl SETTINGS quiet": "systemctl start dns-node",
            "dns-node restore monday.backup --key cluster-key.json --as-of": "lose_the_node",
            "dns-node recover": "systemctl start dns-node; systemctl stop dns-node",
            "dns-node key import": """
                systemctl start dns-node
                dns-node key export newer.json && mv newer.json cluster-key.json
                systemctl stop dns-node
                rm /var/lib/dns-node/node-0/cluster.keys
            """,
        },
        after={
            "$ dns-node backup": "BACKED_UP=$(date -u +%FT%TZ)",
            "dns-node key import": "systemctl start dns-node; ctl DNSSEC example.com on",
        },
        files={'{"nodes"': "rehearsal.json"},
        own_words={
            "UNDO 27": "UNDO $MISTAKE",
            "2026-12-22 18:00:00": "$(date -ud @$GOOD '+%F %T')",
            "2026-12-22T18:00:00Z": "$(date -ud @$GOOD +%FT%TZ)",
            "2026-12-20T18:00:00Z": "$BACKED_UP",
            "# says what will be lost": "|| [ \\$? = 1 ]",
            "dns-node -n 0 -c rehearsal.json": "echo exit | dns-node -n 0 -c rehearsal.json",
        },
    ),
    "key-rotation.md": Plan(
        before={
            "$ ctl ROTATE-KEY": """
                ctl ADD: www.example.com A 192.0.2.1
                ctl DNSSEC example.com on
                ctl ACCOUNT ns2 tsig allow transfer
                export DNS_NODE_PASSPHRASE='correct horse battery staple'
            """,
        },
        checked={"ctl MEMBER remove": Check("the reader's cluster has one node")},
    ),
    "cluster.md": Plan(
        before={
            "mkdir -p /etc/dns-node": "go_to_the_second_machine",
            "$ ctl MOVE-LEADER": "add_the_node_again",
            "sed -i 's/192": "go_to_the_second_machine",
            "systemctl stop dns-node": "NEW=$(ctl JOIN-TOKEN | head -1); go_to_the_second_machine",
        },
        after={
            "mkdir -p /etc/dns-node": "come_back",
            "sed -i 's/192": "come_back; soon has_member 192.0.2.22:4321",
            "systemctl stop dns-node": "come_back; soon has_member '^paris *voter'",
        },
        own_words={"the new token": "$NEW"},
        left_out={
            "ssh ns2": "there is no SSH server",
            "scp": "there is no SSH server",
        },
    ),
    "moving.md": Plan(
        needs=("knotd", "named", "nsd", "pdns_server", "pdnsutil", "rndc", "rsync"),
        before={
            "dns-node import /etc/bind/named.conf --dry": "ctl DROP example.com; start_old_bind",
            "dns-node import /etc/nsd": "start_old_nsd",
            "dns-node import /etc/knot": "start_old_knot",
            "dns-node import http": "start_old_powerdns",
            "dns-node import @192.0.2.53": "add_a_catalog_to_bind",
            "rsync": "let_rsync_stay_here",
        },
    ),
    "resolving.md": Plan(
        needs=(*INTERNET, "kdig"),
        before={
            '"access"': "start_internet",
            "$ kdig +tls-ca": "get_certificates; systemctl restart dns-node",
        },
        configured=('"access"', '"encrypted_dns"'),
        left_out={"$ ctl WHY git.corp.internal": "tests/scenarios has servers that mind case"},
    ),
    "shared-cache.md": Plan(
        needs=(*INTERNET, "redis-cli", "redis-server"),
        before={"install -m600": "add_the_user", "$ ctl WHY": "fill_the_shared_cache"},
        after={"bind 192.0.2.10": "systemctl restart redis-server"},
        typed_into={"bind 192.0.2.10": "cat >>/etc/redis/redis.conf"},
        configured=('  "shared_cache": {"servers"',),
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
    "directadmin.md": Plan(
        needs=("jq",),
        before={
            "$ ctl ACCOUNT add da1": "systemctl restart dns-node",
            "$ ctl ZONE list": "ip address add 203.0.113.5/32 dev lo; save_a_zone da1_e3e7…",
            "$ dns-node import": "install_directdnsonly",
        },
        files={"SETTINGS directadmin.servers": "servers.txt"},
        configured=('"nodes"',),
        left_out={'echo "action=rewrite': "there is no DirectAdmin"},
    ),
    "backends.md": Plan(
        needs=("jq", "mariadb", "mariadb-install-db", "mariadbd", "named", "rndc"),
        before={
            "install -d -o dns-node /var/lib/bind": """
                add_the_user
                start_bind 'listen-on port 5300 { 127.0.0.1; }; recursion no;'
            """,
            "CREATE DATABASE": "start_mariadb",
            "$ ctl STATUS": f"{TOKEN}\nset_both_backends",
        },
        after={'"backends"': "systemctl restart dns-node"},
        configured=('"backends"',),
        typed_into={"CREATE DATABASE": "mariadb"},
        left_out={
            ".:5301": "tests/integrations/backends has it",
            """ctl SETTINGS backends.servers '[{"name": "ns3\"""": "there is no CoreDNS",
            "$ docker compose": NO_ENGINE,
        },
    ),
    "install.md": Plan(
        needs=(*INTERNET, "venv"),
        before={
            "docker build": "start_internet; go_to_a_checkout; uninstall; start_as_in_the_image",
            "/usr/bin/python3 -m venv": "systemctl stop dns-node; uninstall",
            "systemctl enable --now dns-node@0": "configure_three_nodes",
            "./dns-node --query-loc": """
                mkdir -p /etc/zones
                zone_file example.org >/etc/zones/example.org.zone
            """,
            "git pull": "systemctl start dns-node; expect_notice dns-node",
        },
        after={
            "docker build": "answers 127.0.0.1 github.com; answers 127.0.0.1 www.example.com",
            "export PATH=": "env -u DNS_NODE_ID -u DNS_NODE_CONFIG dns-node ctl ZONE list",
            "systemctl enable --now dns-node@0": "soon has_member '^2 *voter'; back_to_one_node",
            "systemctl kill": "soon is_ready_dns-node dns-node",
        },
        own_words={
            "./dns-node --query-loc": "echo exit | env -u DNS_NODE_CONFIG ./dns-node --query-loc"
        },
        left_out={"apt install": "scripts/try-release installs the package, which takes minutes"},
        checked={
            "docker ": Check(NO_ENGINE, "check_docker"),
            "/opt/dns-node/bin/pip": Check("the package index can't be reached", "check_program"),
            "git pull": Check("there is no other repository"),
            "systemctl restart systemd-resolved": Check("there is no systemd"),
        },
    ),
    "containers.md": Plan(
        needs=("docker-compose", "jq"),
        before={"cd deploy/docker": "go_to_a_checkout"},
        checked={
            "docker-compose": Check(NO_ENGINE, "check_compose"),
            "docker volume": Check(NO_ENGINE, "check_docker"),
        },
    ),
    "kubernetes.md": Plan(
        needs=("etcd", "helm", "jq", "kube-apiserver", "kubectl", "kustomize", "make"),
        before={
            "docker build -t registry.example.com/dns-node:": "go_to_a_checkout; start_kubernetes",
            "helm install": "cd /root/checkout; start_kubernetes",
        },
        after=dict.fromkeys(("cd deploy/kubernetes", "helm install"), "has_what_the_page_names"),
        typed_into={"apiVersion:": "kubectl apply -f -", "spec:\n": "change_the_sample"},
        checked={
            "docker ": Check(NO_ENGINE, "check_docker"),
            "kubectl -n dns-node exec": Check(NO_PODS, "check_pod"),
            "kubectl -n dns-node port-forward": Check(NO_PODS, "check_pod"),
        },
    ),
    "releasing.md": Plan(
        before={"./scripts/set-release": "go_to_a_checkout"},
        checked={
            "./scripts/set-release": Check("tests/deploy runs it", "check_script"),
            "git ": Check("it would publish a release"),
            "apt install": Check("the package index can't be reached"),
            "./scripts/": Check("they need the package index, and take minutes", "check_script"),
        },
    ),
    "simulation.md": Plan(
        before={"scripts/simulate": "go_to_a_checkout"},
        own_words={"--seeds 10000": "--seeds 2", "--seeds 1000": "--seeds 1"},
        checked={
            "scripts/simulate --mutations": Check("it takes minutes", "check_options"),
        },
    ),
    "chaos.md": Plan(
        needs=chaos.NEEDS,
        before={"scripts/chaos --minutes": "go_to_a_checkout; hide_other_chaos_runs"},
        own_words={"--minutes 5": "--minutes 0.01 --seed 1"},
        left_out={"not linearizable:": SHOWN},
        checked={
            "scripts/chaos --minutes 20": Check("tests/chaos makes these runs", "check_options"),
            "scripts/chaos --minutes 2 ": Check("a short run may lose nothing", "check_options"),
            "scripts/chaos --linearizability": Check(
                "tests/chaos makes such a run", "check_options"
            ),
        },
    ),
    "security.md": Plan(left_out={"rate limit:": SHOWN}),
}
PAGES = {page.name: page.read_text() for page in sorted((ROOT / "docs").glob("*.md"))}
FENCE = re.compile("^[ >]*(?:```|~~~)", re.MULTILINE)


def has_work(page: str) -> bool:
    """Return whether *page* has an example that is not left out."""
    left_out = PLANS[page].left_out
    return not all(any(map(each.has_line, left_out)) for each in read_examples(PAGES[page]))


def test_every_page_with_examples_has_a_plan() -> None:
    assert {page for page, text in PAGES.items() if FENCE.search(text)} == set(PLANS)


@pytest.mark.parametrize("page", PLANS)
def test_every_example_is_run_or_the_plan_says_why_not(page: str) -> None:
    examples = read_examples(PAGES[page])
    assert len(FENCE.findall(PAGES[page])) == 2 * len(examples), "begin ``` at the margin"
    assert find_unexplained(PLANS[page], examples) == []


SOAK_PAGES = ("backup.md", "chaos.md", "kubernetes.md")
"""The pages whose examples take too long for CI."""


@pytest.mark.long
@pytest.mark.needs(*NEEDS, "curl", "delv", "dig", "dnssec-verify", "ldns-verify-zone", "nsupdate")
@pytest.mark.parametrize("page", [
    pytest.param(page, marks=[pytest.mark.soak] if page in SOAK_PAGES else [])
    for page in PLANS if page in PAGES and has_work(page)
])  # fmt: skip
def test_what_a_page_says_works(page: str) -> None:
    need(*PLANS[page].needs)
    with Reader(page) as reader:
        execute(PLANS[page], reader)
