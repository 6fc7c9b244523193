"""The plans for the manual's examples of accounts and of interfaces for other programs."""

import sys

from tests.end_to_end.pages.plan import (
    FOR_ANOTHER_PROGRAM,
    NO_ENGINE,
    SHOWN,
    Plan,
)

PLANS = {
    "guides/web-page.md": Plan(),
    "guides/directadmin.md": Plan(
        needs=("jq",),
        before={
            "$ ctl ACCOUNT add da1": "systemctl restart dns-node",
            "$ ctl ZONE list": "ip address add 203.0.113.5/32 dev lo; save_a_zone da1_e3e7…",
            "$ dns-node import": "install_directdnsonly",
        },
        configured=('"nodes"',),
        left_out={'echo "action=rewrite': "there is no DirectAdmin", "$ docker compose": NO_ENGINE},
    ),
    "guides/accounts.md": Plan(),
    "guides/remote-ctl.md": Plan(
        left_out={
            "export DNS_NODE_URL=https": "test_remote_ctl.py has it",
            "location /v1/ctl": FOR_ANOTHER_PROGRAM,
        },
    ),
    "guides/openid.md": Plan(left_out={"id=$(kcadm.sh": "test_keycloak.py has it"}),
    "guides/http.md": Plan(
        left_out={
            "openssl x509": "the node of the test has no HTTPS for other machines",
            "curl --cacert": "the node of the test has no HTTPS for other machines",
            '"preconditions"': SHOWN,
        },
    ),
    "reference/http-api.md": Plan(
        before={'  {"do": "hide"': "ctl VIEW add office 10.0.0.0/8"},
        left_out={'{"title"': SHOWN},
    ),
    "guides/updates.md": Plan(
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
        },
    ),
    "guides/kerberos.md": Plan(
        left_out={
            '"kerberos"': "test_kerberos.py has it",
            "kinit": "test_kerberos.py has it",
        },
    ),
    "reference/update-protocols.md": Plan(),
    "guides/powerdns-api.md": Plan(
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
            'provider "dns"': "test_terraform.py has it",
            "$ terraform init": "test_terraform.py has it",
            "kubectl": "test_external_dns.py has it",
            "args:": "test_external_dns.py has it",
        },
    ),
}
