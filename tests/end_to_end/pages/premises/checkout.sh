# A checkout, and what is installed from it.

# Commands may write into this copy.  Its environment is that of the tests, so it is prepared.
go_to_a_checkout() {
    mkdir -p /root/checkout/.venv/bin
    cd /root/checkout
    cp -a $CHECKOUT/{Dockerfile,deploy,dns-config.json,scripts,tests,zone-files} .
    ln -sf $CHECKOUT/dns_node .
    printf '#!/bin/sh\nexec %s "$@"\n' $PYTHON >.venv/bin/python
    printf '#!/bin/sh\n[ -n "$DNS_NODE_PREPARE" ] || exec /opt/dns-node/bin/dns-node "$@"\n' >dns-node
    chmod +x .venv/bin/python dns-node
}

# Whatever configuration comes next, its node knows only the root server of this machine.
uninstall() {
    systemctl stop dns-node
    rm -rf /var/lib/dns-node/* /etc/dns-node
    ! id dns-node || userdel dns-node
    export DNS_NODE_RECURSION_ROOT_HINTS=/etc/root.hints DNS_NODE_RECURSION_TRUST_ANCHORS=/etc/root.key
}

start_as_in_the_image() {
    install -D deploy/docker/dns-config.json $DNS_NODE_CONFIG
    configure '.nodes."0".query_loc = "127.0.0.1:53"' # the port that the container publishes
    echo NODE_ID=0 >/etc/dns-node/node.env
    systemctl start dns-node
}

configure_three_nodes() {
    systemctl stop dns-node
    cp $DNS_NODE_CONFIG one-node.json
    configure '.data_dir = "/var/lib/dns-node/three-{id}"
        | .nodes."1" = {raft_loc: "192.0.2.1:4322", query_loc: "192.0.2.1:54"}
        | .nodes."2" = {raft_loc: "192.0.2.1:4323", query_loc: "192.0.2.1:55"}'
}
back_to_one_node() {
    local stopping=
    for id in 0 1 2; do systemctl stop dns-node@$id & stopping+=" $!"; done
    wait $stopping
    cp one-node.json $DNS_NODE_CONFIG
}

# A chaos run removes what runs without a process have left, and it sees no process outside.
hide_other_chaos_runs() {
    export TMPDIR=/root/tmp
    mkdir -p $TMPDIR /run/netns
    mount -t tmpfs chaos $TMPDIR
    mount -t tmpfs chaos /run/netns
}

# These get the words of a command that can't run.
check_program() { test -x $1; }
check_script() { test -x $1 && sh -n $1; }
check_options() {
    local word help=$($1 --help)
    for word in "${@:2}"; do [[ $word = [0-9]* || $word = ../* ]] || grep -qwe $word <<<$help || return; done
}
