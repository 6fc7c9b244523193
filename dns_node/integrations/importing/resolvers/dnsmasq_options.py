"""The class of each option in dnsmasq(8), up to version 2.91."""

from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import Reported
from dns_node.integrations.importing.resolvers.other_resolver import (
    NO_DHCP,
    OWN_ADDRESSES,
    OWN_LIMITS,
    compose_table,
)

_IMPORTED: Final = """
    addn-hosts address all-servers bogus-nxdomain caa-record cname conf-dir conf-file dhcp-host
    dhcp-range dns-rr dnssec domain expand-hosts host-record hostsdir interface listen-address local
    local-service local-ttl max-cache-ttl min-cache-ttl mx-host mx-target naptr-record no-hosts
    no-resolv ptr-record rebind-domain-ok resolv-file rev-server server servers-file srv-host
    stop-dns-rebind trust-anchor txt-record use-stale-cache filter-AAAA filter-rr domain-needed"""
_IRRELEVANT: Final = """
    bind-dynamic bind-interfaces bogus-priv cache-rr cache-size clear-on-reload dns-loop-detect
    dnssec-debug dnssec-limits dnssec-no-timecheck dnssec-timestamp do-0x20-encode dumpfile dumpmask
    edns-packet-max enable-dbus enable-ubus fast-dns-retry group keep-in-foreground log-async
    log-debug log-facility max-port min-port no-0x20-encode no-daemon no-ident no-poll
    no-round-robin pid-file port-limit query-port strip-mac strip-subnet user
    bootp-dynamic bridge-interface dhcp-alternate-port dhcp-authoritative dhcp-boot dhcp-broadcast
    dhcp-circuitid dhcp-client-update dhcp-duid dhcp-fqdn dhcp-generate-names dhcp-ignore
    dhcp-ignore-clid dhcp-ignore-names dhcp-lease-max dhcp-leasefile dhcp-luascript dhcp-mac
    dhcp-match dhcp-name-match dhcp-no-override dhcp-option dhcp-option-force dhcp-option-pxe
    dhcp-optsdir dhcp-optsfile dhcp-proxy dhcp-pxe-vendor dhcp-rapid-commit dhcp-remoteid
    dhcp-reply-delay dhcp-script dhcp-scriptuser dhcp-sequential-ip dhcp-subscrid dhcp-ttl
    dhcp-userclass dhcp-vendorclass leasefile-ro log-dhcp no-dhcp-interface no-dhcpv4-interface
    no-dhcpv6-interface no-ping quiet-dhcp quiet-dhcp6 quiet-ra quiet-tftp ra-param script-arp
    script-on-renewal shared-network tag-if tftp-lowercase tftp-max tftp-mtu tftp-no-blocksize
    tftp-no-fail tftp-port-range tftp-root tftp-secure tftp-single-port tftp-unique-root"""
"""This includes the details of DHCP and TFTP: the options that turn these on are reported."""

GAPS: Final = {
    "address": Gap.BLOCKS_LESS,
    "bogus-nxdomain": Gap.BLOCKS_LESS,
    "listen-address": Gap.ADMITS_MORE,
    "local": Gap.BLOCKS_LESS,
}
"""The gap that each option leaves if its value can't be read."""

OPTIONS: Final = compose_table(_IMPORTED, _IRRELEVANT, (
    ("dhcp-hostsdir dhcp-hostsfile dhcp-relay read-ethers", NO_DHCP),
    ("enable-ra enable-tftp pxe-prompt pxe-service",
     Reported("dns-node offers no router advertisements, TFTP or network boot.")),
    ("port", OWN_ADDRESSES),
    ("except-interface", Reported(
        "clients are admitted by their address, not by interface.", "Check access.recursion.",
        ("nonexisting",), gap=Gap.ADMITS_MORE)),
    ("dns-forward-max max-tcp-connections", OWN_LIMITS),
    ("add-cpe-id add-mac add-subnet umbrella", Reported("upstreams are not told who asks.")),
    ("alias", Reported("addresses in answers are not rewritten.")),
    ("auth-peer auth-sec-servers auth-server auth-soa auth-ttl auth-zone", Reported(
        "the zone is not published.", "Transfer it with dns-node import @SERVER ZONE.")),
    ("conf-script", Reported("the script is not run, so the options that it prints are missing.",
        gap=Gap.BLOCKS_LESS)),
    ("connmark-allowlist connmark-allowlist-enable",
     Reported("marked clients may ask for any name.", gap=Gap.BLOCKS_LESS)),
    ("conntrack ipset nftset",
     Reported("dns-node neither reads nor changes the firewall.")),
    ("dnssec-check-unsigned", Reported("unsigned answers are always checked.", "", ("",))),
    ("dynamic-host interface-name localmx selfmx synth-domain",
     Reported("these records don't exist here.", "Add them with ctl ADD:.", is_loss=True)),
    ("filter-A filterwin2k", Reported("only AAAA records can be filtered.", gap=Gap.BLOCKS_LESS)),
    ("ignore-address", Reported("answers with this address are passed on.", gap=Gap.BLOCKS_LESS)),
    ("localise-queries", Reported("a name with several addresses is answered with all of them.")),
    ("log-queries", Reported("queries are not logged.", "See logging.keep_queries.")),
    ("max-ttl neg-ttl no-negcache", Reported("the usual TTLs apply.", "See recursion.cache.")),
    ("proxy-dnssec", Reported("the AD flag of upstreams is not passed on.")),
    ("rebind-localhost-ok", Reported(
        "loopback addresses are filtered too.", "See recursion.policy.private_networks.")),
    ("strict-order", Reported("the fastest upstream is asked, not the first.")),
))  # fmt: skip
