# DirectAdmin, and the gateway that took its zones before.

# save_a_zone TOKEN: sends example.com as DirectAdmin does.
save_a_zone() {
    local fields='action=rawsave&domain=example.com&hostname=da1.example.net&username=alice'
    ctl DROP example.com
    zone_file example.com | curl -sk -u da1:$1 --interface 203.0.113.5 --data-binary @- \
        "https://192.0.2.10:2222/CMD_API_DNS_ADMIN?$fields" | grep error=0
}

install_directdnsonly() {
    mkdir /etc/directdnsonly
    cat >/etc/directdnsonly/app.yml <<'END'
app: {auth_username: directdnsonly, auth_password: kept-secret}
datastore: {db_location: /etc/directdnsonly/directdns.db}
END
    tests_python - <<'END'
from tests.integrations.directadmin.test_gateway import fill_database
fill_database("/etc/directdnsonly/directdns.db", {"one.example": 1, "two.example": 2})
END
}
