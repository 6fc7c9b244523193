# zone_file NAME: prints a small zone.
zone_file() {
    cat <<END
\$ORIGIN $1.
\$TTL 3600
@ SOA ns1 hostmaster 2026121901 7200 3600 1209600 300
@ NS ns1
ns1 A 192.0.2.1
mail A 192.0.2.25
www CNAME mail
END
}

# The zone example.org is in a file that the configuration lists, and the file has been edited.
edit_a_listed_file() {
    mkdir -p /etc/bind/zones /etc/bind/customers
    zone_file example.net | sed 1d >/etc/bind/customers/17
    zone_file example.org | sed 's/CNAME mail/A 192.0.2.80/' >/etc/bind/zones/db.example.org
    ctl LOAD /etc/bind/zones/db.example.org replace
    ctl RELOAD
    sed -i 's/\.80$/.81/; s/2026121901/2026122102/' /etc/bind/zones/db.example.org
}

make_a_zone_to_sign() {
    zone_file example.info >example.info.in
    dnssec-keygen -q -a 13 -f KSK example.info
    dnssec-keygen -q -a 13 example.info
}

make_a_wrong_digest() {
    { zone_file example.net; printf '@ ZONEMD 2026121901 1 1 %096d\n' 0; } >/etc/zones/example.net.zone
}
