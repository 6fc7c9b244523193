"""The plans for the manual's examples of resolving and blocking."""

from tests.end_to_end.pages.plan import INTERNET, TOKEN, Plan

PLANS = {
    "home.md": Plan(
        needs=INTERNET,
        before={"ctl LOCAL add": "resolve_for_the_office"},
        left_out=dict.fromkeys(("ctl SETUP", "dhcp-range", "ctl ROUTE"), "test_home.py has it"),
    ),
    "home.md#move-from-pi-hole-or-another-resolver": Plan(
        left_out=dict.fromkeys(
            ("dns-node import", "ctl POLICY", "ctl SETTINGS"), "test_moving_resolvers.py has it"
        ),
    ),
    "devices.md": Plan(left_out={"cache-size=0": "test_devices.py has it"}),
    "blocking.md": Plan(
        needs=(*INTERNET, "tsig-keygen"),
        before={
            "ctl LIST add https://lists.example/hosts": "resolve_for_the_office",
            "api -X PUT": f"{TOKEN}\necho ads.example >hosts.txt",
            "install -m640": "add_the_user",
        },
    ),
    "resolving.md": Plan(
        needs=(*INTERNET, "kdig"),
        before={
            "$ ctl SETTINGS access": "start_internet; configure 'del(.access)'; ctl RELOAD",
            "$ kdig +tls-ca": "get_certificates; systemctl restart dns-node",
        },
        configured=('"encrypted_dns"',),
        after={"ctl SETTINGS recursion.mode": "ctl SETTINGS recursion.mode recursive"},
        own_words={"dns.quad9.net": "198.51.100.1"},
    ),
    "resolving.md#share-a-cache-between-nodes": Plan(
        needs=(*INTERNET, "redis-cli", "redis-server"),
        before={"install -m600": "add_the_user", "$ ctl WHY": "fill_the_shared_cache"},
        after={"bind 192.0.2.10": "systemctl restart redis-server"},
        typed_into={"bind 192.0.2.10": "cat >>/etc/redis/redis.conf"},
        configured=('  "shared_cache": {"servers"',),
    ),
}
