# More nodes.

# From now on, the reader is on the second machine, which has other files of dns-node.
go_to_the_second_machine() {
    for folder in /etc/dns-node /var/lib/dns-node; do
        mkdir -p /root/second$folder
        mount --bind /root/second$folder $folder
    done
}
come_back() { umount /etc/dns-node /var/lib/dns-node; }

# has_member PATTERN: whether there is such a line about a voter that is up to date.
has_member() { ctl MEMBERS | grep "$1.* lag 0,.*connected yes"; }

# Node 1 was removed, and joins again.
add_the_node_again() {
    local token=$(ctl JOIN-TOKEN | head -1)
    go_to_the_second_machine
    systemctl stop dns-node
    rm -r /var/lib/dns-node/node-1
    sed -i "/JOIN=/s|/.*|/$token|" /etc/dns-node/node.env
    systemctl start dns-node
    come_back
    soon has_member '^1 *voter'
}

# Node 0 of the checkout's configuration, without HTTP, whose port is taken.
start_another_cluster() {
    jq '.nodes |= {"0": ."0"} | del(.nodes[].http_loc) | .recursion.root_hints = "/etc/root.hints"' \
        $CHECKOUT/dns-config.json >other-cluster.json
    expect_notice other
    NOTIFY_SOCKET=/run/notify-other dns-node -s -c other-cluster.json --workers 1 </dev/null >other.log 2>&1 &
    soon is_ready_dns-node other
}

lose_the_node() {
    systemctl stop dns-node
    rm -r /var/lib/dns-node/node-0
}

# The reader types passphrases at a terminal.
type_passphrases() {
    dns-node() {
        case $1 in
            key | restore) tests_python -m tests.end_to_end.pages.terminal dns-node "$@" ;;
            *) command dns-node "$@" ;;
        esac
    }
}

# Two records have changed since the second GOOD.
make_mistakes() {
    ctl REMOVE: www.example.com A
    ctl ADD: www.example.com A 192.0.2.80
    GOOD=$((EPOCHSECONDS + 1))
    soon is_after $GOOD
    ctl REPLACE: www.example.com A 192.0.2.81
    ctl ADD: new.example.com A 192.0.2.7
}
is_after() { [ $EPOCHSECONDS -gt $1 ]; }
