"""The plans for the manual's examples of running and developing dns-node."""

from tests.chaos import network as chaos
from tests.end_to_end.pages.plan import (
    FOR_ANOTHER_PROGRAM,
    INTERNET,
    NO_ENGINE,
    SHOWN,
    TOKEN,
    Check,
    Plan,
)

PLANS = {
    "guides/containers.md": Plan(
        needs=INTERNET,
        before={
            "docker build": "start_internet; go_to_a_checkout; uninstall; start_as_in_the_image",
        },
        after={
            "docker build": "answers 127.0.0.1 github.com; answers 127.0.0.1 www.example.com",
        },
        checked={"docker ": Check(NO_ENGINE, "check_docker")},
    ),
    "guides/install.md": Plan(
        needs=("jq",),
        before={
            "./scripts/install-python": "systemctl stop dns-node; uninstall",
            "systemctl enable --now dns-node@0": "configure_three_nodes",
            "./dns-node --query-loc": """
                mkdir -p /etc/zones
                zone_file example.org >/etc/zones/example.org.zone
            """,
            "systemctl disable": "systemctl start dns-node",
        },
        after={
            "export PATH=": "env -u DNS_NODE_ID -u DNS_NODE_CONFIG dns-node ctl ZONE list",
            "systemctl enable --now dns-node@0": "soon has_member '^2 *voter'; back_to_one_node",
            "systemctl disable": "test -z \"$(ss -Hlnu 'sport = :53' src 192.0.2.1)\"",
        },
        own_words={
            "./dns-node --query-loc": "echo exit | env -u DNS_NODE_CONFIG ./dns-node --query-loc"
        },
        left_out={"apt install": "scripts/try-release installs the package, which takes minutes"},
        checked={
            "./scripts/install-python": Check("conda-forge can't be reached", "check_program"),
            "/opt/dns-node/python/bin/python3": Check("that Python is not installed"),
            "/opt/dns-node/bin/pip": Check("the package index can't be reached"),
            "./scripts/build-native": Check("it takes minutes", "check_script"),
            "systemctl restart systemd-resolved": Check("there is no systemd"),
        },
    ),
    "guides/containers.md#with-docker-compose": Plan(
        needs=("docker-compose", "jq"),
        before={"cd deploy/docker": "go_to_a_checkout"},
        checked={"docker-compose": Check(NO_ENGINE, "check_compose")},
    ),
    "guides/troubleshooting.md": Plan(
        needs=INTERNET,
        before={
            "$ ctl WHY github.com": "start_internet; configure 'del(.access)'; ctl RELOAD",
        },
        after={
            "ctl NTA add": "soon answers 192.0.2.1 www.badsig.example",
        },
    ),
    "guides/upgrading.md": Plan(
        before={"git pull": "go_to_a_checkout; expect_notice dns-node"},
        after={"systemctl kill": "soon is_ready_dns-node dns-node"},
        checked={
            "/opt/dns-node/bin/pip": Check("the package index can't be reached"),
            "mv /opt/dns-node": Check("pip can't fill it again"),
            "./scripts/install-python": Check("conda-forge can't be reached", "check_program"),
            "/opt/dns-node/python/bin/python3": Check("that Python is not installed"),
            "./scripts/build-native": Check("it takes minutes", "check_script"),
            "git pull": Check("there is no other repository"),
        },
    ),
    "tutorials/cluster.md": Plan(
        needs=INTERNET,
        before={
            "./dns-node -n 0": "go_to_a_clone",
            # The Debian package starts its node on loopback.
            "$ ctl MEMBER add": """
                install_the_service 127.0.0.1
                configure '.nodes."0" += {raft_loc: "192.0.2.1:4321", query_loc: "192.0.2.1:53"}'
                systemctl restart dns-node
            """,
            "install -m600": "go_to_the_second_machine; add_the_user",
        },
        after={
            "./dns-node -n 2": "wait_for_terminals Ready",
            "kill -9": "wait_for_terminals 'ALARM.*node 2'",
            "$ dig @127.0.0.1 -p 10063": "soon has_address 10063 www.example.net 192.0.2.8",
            "$ ctl -n 0 STATUS": "has_address 10073 www.example.net 192.0.2.8",
            "unalias": "exit_in_all_terminals",
            "install -m600": "come_back",
            "$ ctl MEMBER list": """
                ctl LOGIN | grep http://127.0.0.1:8080/
                ctl SETUP page | grep 'ssh .*127.0.0.1:8080'
                soon curl -f http://127.0.0.1:8080/health/ready
            """,
        },
        own_words={"./dns-node -n": "in_a_terminal ./dns-node -n"},
    ),
    "guides/members.md": Plan(
        before={
            "$ ctl MOVE-LEADER": "add_the_node_again",
            "sed -i 's/192": "go_to_the_second_machine",
        },
        after={"sed -i 's/192": "come_back; soon has_member 192.0.2.22:4321"},
        left_out={
            "ssh ns2": "there is no SSH server",
            "scp": "there is no SSH server",
        },
    ),
    "guides/failover.md": Plan(
        left_out={
            '"nodes"': "test_failover.py has it",
            "apt install keepalived": "test_failover.py has it",
            "apt install bird2": "test_failover.py has it",
        },
    ),
    "guides/certificates.md": Plan(
        left_out={"ctl ADD: dns.example.com": "test_acme.py has it"},
    ),
    "guides/proxies.md": Plan(
        left_out={
            '"nodes"': "test_proxies.py has it",
            "upstream": "test_proxies.py has it",
            "dns.example.net {": "test_proxies.py has it",
            "defaults": "test_proxies.py has it",
            "stream {": "test_proxies.py has it",
            "setLocal": "test_proxies.py has it",
        },
    ),
    "guides/backup.md": Plan(
        before={
            "$ dns-node key export": "type_passphrases",
            "$ ctl UNDO example.com": "make_mistakes",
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
            "2026-12-22 18:00:00": "$(date -ud @$GOOD '+%F %T')",
            "2026-12-20T18:00:00Z": "$BACKED_UP",
            "# says what will be lost": "|| [ \\$? = 1 ]",
            "dns-node -n 0 -c rehearsal.json": "echo exit | dns-node -n 0 -c rehearsal.json",
        },
    ),
    "guides/security.md": Plan(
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
    "guides/monitoring.md": Plan(
        before={"$ curl -s http://192.0.2.1:9153": TOKEN},
        left_out={
            "$ ctl SETTINGS alarms.webhook": "Discord can't be reached",
            "$ ctl WEBHOOK test": "Discord can't be reached",
            '{"node": "0", "subject"': SHOWN,
            "rest_command:": "test_home_assistant.py has it",
            "rule_files:": FOR_ANOTHER_PROGRAM,
        },
    ),
    "guides/query-log.md": Plan(before={"api -o": TOKEN}),
    "development/releasing.md": Plan(
        before={"./scripts/set-release": "go_to_a_checkout"},
        checked={
            "./scripts/set-release": Check("tests/deploy runs it", "check_script"),
            "git ": Check("it would publish a release"),
            "DNS_NODE_PREPARE=test ../previous/": Check("the package index can't be reached"),
            "apt install": Check("the package index can't be reached"),
            "./scripts/": Check("they need the package index, and take minutes", "check_script"),
        },
    ),
    "development/mutation.md": Plan(
        before={"./scripts/mutate >": "go_to_a_checkout"},
        checked={"./scripts/mutate": Check("it needs the package index", "check_script")},
    ),
    "development/simulation.md": Plan(
        left_out={
            "import pytest": "tests/end_to_end/test_simulated_time.py has it",
            ".venv/bin/python -m tests.driver": "tests/driver/test_seeds.py has it",
            ".venv/bin/python -m tests.end_to_end": "tests/end_to_end/damage has it",
        },
    ),
    "development/replication-simulation.md": Plan(
        before={"scripts/simulate": "go_to_a_checkout"},
        own_words={"--seeds 10000": "--seeds 2"},
        checked={
            "scripts/simulate --mutations": Check("it takes minutes", "check_options"),
        },
    ),
    "development/chaos.md": Plan(
        needs=chaos.NEEDS,
        before={"scripts/chaos --minutes": "go_to_a_checkout; hide_other_chaos_runs"},
        own_words={"--minutes 5": "--minutes 0.01 --seed 1"},
        checked={
            "scripts/chaos --minutes 20": Check("tests/chaos makes these runs", "check_options"),
            "scripts/chaos --minutes 2 ": Check("a short run may lose nothing", "check_options"),
            "scripts/chaos --linearizability": Check(
                "tests/chaos makes such a run", "check_options"
            ),
        },
    ),
}
