# Other servers, with the configurations that Debian's packages install.

run_named() { exec named -g -n 1 -u bind; }
is_ready_named() { rndc status | grep 'server is up'; }

# start_bind OPTIONS: BIND, with these options, among them where it listens.
start_bind() {
    install -d -o bind /run/named
    sed -i 's,/usr/share/dns/root.hints,/etc/root.hints,' /etc/bind/named.conf*
    cat >/etc/bind/named.conf.options <<END
options {
    directory "/var/cache/bind"; dnssec-validation no; notify no; listen-on-v6 { none; };
    $1
};
END
    systemctl restart named
}

# The old server also has an address that stands for another machine's.
start_old_bind() {
    ip address add 192.0.2.53/32 dev lo
    for zone in example.org one.example; do
        zone_file $zone >/etc/bind/db.$zone
        echo "zone \"$zone\" { type primary; file \"/etc/bind/db.$zone\"; };"
    done >>/etc/bind/named.conf.local
    start_bind 'listen-on { 127.0.0.1; 192.0.2.53; }; allow-recursion { 192.0.2.0/24; };
        allow-transfer { key ns2; 127.0.0.1; 192.0.2.0/24; }; rate-limit { responses-per-second 999; };
    }; key ns2 { algorithm hmac-sha256; secret "c2VjcmV0IG9mIHRoZSB0ZXN0cw==";'
}

# start_another_primary SECRET: BIND, as the primary of example.org for the key xfer.
start_another_primary() {
    ip address add 192.0.2.54/32 dev lo
    zone_file example.org >/etc/bind/db.primary
    echo 'zone "example.org" { type primary; file "/etc/bind/db.primary"; };' >/etc/bind/named.conf.local
    start_bind 'listen-on { 192.0.2.54; }; allow-transfer { key xfer; };
    }; key xfer { algorithm hmac-sha256; secret "'"$1"'";'
}

add_a_catalog_to_bind() {
    systemctl stop knot
    zone_file example.com | sed "s/2026121901/$(date -d tomorrow +%Y%m%d99)/" >/etc/bind/db.example.com
    zone_file listed.example >/etc/bind/db.listed.example
    cat >/etc/bind/db.catalog.example <<'END'
@ 3600 SOA . . 1 3600 600 86400 0
@ 3600 NS invalid.
version 3600 TXT "2"
a.zones 3600 PTR listed.example.
END
    for zone in {listed,catalog}.example example.com; do
        echo "zone \"$zone\" { type primary; file \"/etc/bind/db.$zone\"; };"
    done >>/etc/bind/named.conf.local
    systemctl start named
}

run_nsd() { exec nsd -d -u ''; }
is_ready_nsd() { answers 127.0.0.1 mail.nsd.example; }
start_old_nsd() {
    systemctl stop pdns
    mkdir -p /run/nsd
    zone_file nsd.example >/etc/nsd/nsd.example.zone
    cat >/etc/nsd/nsd.conf.d/ours.conf <<'END'
server:
    ip-address: 127.0.0.1
zone:
    name: nsd.example
    zonefile: nsd.example.zone
END
    systemctl start nsd
}

run_knot() { exec knotd; }
is_ready_knot() { answers 127.0.0.1 mail.knot.example; }
start_old_knot() {
    systemctl stop nsd
    install -d -o knot /run/knot
    zone_file knot.example >/var/lib/knot/knot.example.zone
    printf 'server:\n  listen: 127.0.0.1\nzone:\n  - domain: knot.example\n' >>/etc/knot/knot.conf
    systemctl start knot
}

run_pdns() { exec pdns_server; }
is_ready_pdns() { answers 127.0.0.1 mail.pdns.example && curl -s http://127.0.0.1:8081; }
start_old_powerdns() {
    ctl SETTINGS transfers.rules default # The rule imported from BIND covers all zones.
    systemctl stop named
    rm -f /etc/powerdns/pdns.d/*
    echo of-the-tests >api-key
    cat >/etc/powerdns/pdns.d/ours.conf <<END
launch+=gsqlite3
gsqlite3-database=$PWD/pdns.db
local-address=127.0.0.1
socket-dir=/run
api=yes
api-key=of-the-tests
END
    $PYTHON -c 'import sqlite3, sys; sqlite3.connect("pdns.db").executescript(sys.stdin.read())' \
        </usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql
    zone_file pdns.example >pdns.zone
    pdnsutil load-zone pdns.example pdns.zone
    systemctl start pdns
}

# The other machine is this one.
let_rsync_stay_here() {
    ctl ACCOUNT ns2 delete # The copy is a new source, and changes no account of an earlier one.
    printf '#!/bin/sh\nshift\nexec sh -c "$*"\n' >same-machine
    export RSYNC_RSH="sh $PWD/same-machine"
}

run_redis-server() { exec redis-server /etc/redis/redis.conf --daemonize no; }
is_ready_redis-server() { redis-cli -h 192.0.2.10 ping; }

# The node has resolved a name, and has lost its own cache since.
fill_the_shared_cache() {
    configure '.recursion.shared_cache.wait_ms = 100' # This machine does other things too.
    resolve_for_the_office
    ctl FLUSH all # An earlier page may have resolved the name.
    soon is_sharing $(entries)
    soon answers 192.0.2.1 www.iana.org
    soon is_shared '\198\51\100\80' # Its address, as a string of Lua.
    systemctl stop dns-node
    find /var/lib/dns-node -name 'cache*' -prune -exec rm -r {} +
    systemctl start dns-node
    soon is_sharing $(entries)
}
redis() { redis-cli -h 192.0.2.10 -a the-password --no-auth-warning "$@"; }
entries() { redis dbsize; }
is_sharing() { answers 192.0.2.1 host$((++hosts)) && [ $(entries) -gt $1 ]; }
is_shared() {
    redis eval "for _, key in ipairs(redis.call('keys', '*')) do
        if redis.call('get', key):find('$1', 1, true) then return 1 end end" 0 | grep 1
}

start_mariadb() {
    echo 127.0.0.1 db1.example.com >>/etc/hosts
    mkdir -p /run/mysqld
    mariadb-install-db --no-defaults --datadir=$PWD/mariadb --user=root --skip-test-db
    mariadbd --no-defaults --datadir=$PWD/mariadb --user=root --bind-address=127.0.0.1 \
        --socket=/run/mysqld/mysqld.sock >mariadb.log 2>&1 &
    soon mariadb -e 'SELECT 1'
}

# The packages of dns-node make this user.
add_the_user() { id dns-node || useradd --system --home /var/lib/dns-node dns-node; }
