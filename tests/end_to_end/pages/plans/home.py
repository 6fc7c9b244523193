"""The plans for the manual's examples of resolving and blocking."""

from tests.end_to_end.pages.plan import FOR_ANOTHER_PROGRAM, INTERNET, TOKEN, Plan

PLANS = {
    "tutorials/home.md": Plan(
        needs=INTERNET,
        before={
            "./dns-node -n": "go_to_a_clone; mock_the_defaults_of_setup",
            "rm -r": "exit_in_all_terminals",
            "$ ctl SETUP ads query-log": "join_a_home_network; install_the_service 192.168.1.2",
        },
        after={
            "./dns-node -n": "wait_for_terminals Ready",
            "rm -r": "rmdir data",
            "$ ctl SETUP page": """
                eval "$(ctl SETUP page | grep '^  ')"
                ctl LOGIN | grep https://192.168.1.2:8443/
                soon answers 192.168.1.2 github.com
            """,
        },
        own_words={"./dns-node -n": "in_a_terminal ./dns-node -n"},
    ),
    "guides/dhcp.md": Plan(
        left_out=dict.fromkeys(("dhcp-range", "ctl ROUTE"), "test_home.py has it")
    ),
    "guides/moving-resolvers.md": Plan(
        left_out=dict.fromkeys(
            ("dns-node import", "ctl POLICY"), "test_moving_resolvers.py has it"
        ),
    ),
    "guides/dashboards.md": Plan(
        left_out=dict.fromkeys(("widget:", "- type: dns", "- type: pi"), FOR_ANOTHER_PROGRAM)
    ),
    "guides/devices.md": Plan(
        before={"ctl SETTINGS access.recursion": "configure 'del(.access)'; ctl RELOAD"},
        left_out={"cache-size=0": "test_devices.py has it"},
    ),
    "guides/blocking.md": Plan(
        needs=INTERNET,
        before={"ctl LIST add https://lists.example/hosts": "resolve_for_the_office"},
    ),
    "guides/family.md": Plan(
        after={
            "ctl BLOCKING more-time": """
                SAM=$(ctl ACCOUNT add sam parent | head -1)
                as_sam() {
                    curl -sS -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $SAM" \\
                        --json "$2" "http://127.0.0.1:8080/v1/blocking/$1?device=Laptop"
                }
                test $(as_sam more-time '{}') = 200
                test $(as_sam allow '{"names": ["school.example"]}') = 200
                test $(as_sam block '{"names": ["chat.example"]}') = 403
                ctl ACCOUNT set sam "allow read, settings"
                test $(as_sam block '{"names": ["chat.example"]}') = 200
            """,
        },
    ),
    "reference/block-lists.md": Plan(
        needs=("tsig-keygen",),
        before={
            "api -X PUT": f"{TOKEN}\necho ads.example >hosts.txt",
            "install -m640": "add_the_user",
        },
    ),
    "guides/resolving.md": Plan(
        needs=(*INTERNET, "kdig"),
        before={
            "$ ctl SETTINGS access": "start_internet; configure 'del(.access)'; ctl RELOAD",
            "$ kdig +tls-ca": "get_certificates; systemctl restart dns-node",
        },
        configured=('"encrypted_dns"',),
        after={"ctl SETTINGS recursion.upstreams": "ctl SETTINGS recursion.upstreams default"},
        own_words={"dns.quad9.net": "198.51.100.1"},
    ),
    "guides/shared-cache.md": Plan(
        needs=(*INTERNET, "redis-cli", "redis-server"),
        before={"install -m600": "add_the_user", "$ ctl WHY": "fill_the_shared_cache"},
        after={"bind 192.0.2.10": "systemctl restart redis-server"},
        typed_into={"bind 192.0.2.10": "cat >>/etc/redis/redis.conf"},
        configured=('  "shared_cache": {"servers"',),
    ),
}
