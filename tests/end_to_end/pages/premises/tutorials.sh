# What the tutorials begin with: a clone, terminals, and a home with a connection to the Internet.

# The reader has installed nothing yet.  ctl prints to a wide terminal, unless it is in a pipe.
go_to_a_clone() {
    start_internet
    uninstall
    go_to_a_checkout
    cat >dns-node <<'END'
#!/bin/bash
[[ $1 = ctl && ! -p /dev/stdout ]] || exec dns-node "$@"
SHELL=$BASH TERM=dumb exec script -qec "stty cols 999 rows 99; dns-node ${*@Q}" /dev/null
END
    unset DNS_NODE_ID DNS_NODE_CONFIG
    unalias ctl
}

# in_a_terminal COMMAND...: starts a node in a new terminal, whose keyboard and screen are files.
in_a_terminal() {
    local terminal=$(mktemp -d /run/terminal-XXXX)
    mkfifo $terminal/keys
    (TERM=dumb script -qfc "$*" /dev/null <>$terminal/keys >$terminal/screen 2>&1 || :; rm -r $terminal) &
}

# wait_for_terminals TEXT: waits until every node that is running has printed the text.
wait_for_terminals() { soon all_terminals_show "$1"; }
all_terminals_show() {
    local terminal
    for terminal in /run/terminal-*; do grep "$1" $terminal/screen || { cat $terminal/screen; return 1; }; done
}

exit_in_all_terminals() {
    local terminal
    for terminal in /run/terminal-*; do
        echo exit >$terminal/keys
        soon grep 'Stop this node' $terminal/screen
        echo y >$terminal/keys
        soon test ! -e $terminal
    done
}

# has_address PORT NAME ADDRESS: an exact check, because numbers may differ from those on a page.
has_address() { [ "$(dig @127.0.0.1 -p $1 $2 +short)" = $3 ]; }

# install_the_service ADDRESS: leaves the machine and root's shell as install.md does.
install_the_service() {
    export DNS_NODE_ID=0 DNS_NODE_CONFIG=/etc/dns-node/dns-config.json
    alias ctl='dns-node ctl'
    install -D -m644 deploy/debian/dns-config.json $DNS_NODE_CONFIG
    configure ".nodes.\"0\" += {raft_loc: \"$1:4321\", query_loc: \"$1:53\"}"
    echo NODE_ID=0 >/etc/dns-node/node.env
    systemctl start dns-node
}

join_a_home_network() {
    ip link add eth0 type veth peer name router
    ip address add 192.168.1.2/24 dev eth0
    ip link set eth0 up
    ip link set router up
}

# This machine stands in for Quad9, and for the web server that has the default block list.
mock_the_defaults_of_setup() {
    local folder=/root/reader/internet list=hagezi/dns-blocklists/main/adblock/multi.txt
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9 -subj /CN=mock \
        -keyout $folder/tls.key -out $folder/tls.crt \
        -addext subjectAltName=DNS:dns.quad9.net,DNS:raw.githubusercontent.com
    export SSL_CERT_FILE=$folder/tls.crt

    echo 198.51.100.86 raw.githubusercontent.com >>/etc/hosts
    mkdir -p $folder/${list%/*}
    printf '||googlesyndication.com^\n||ads.example^\n' >$folder/$list
    env -C $folder openssl s_server -WWW -accept 198.51.100.86:443 -key tls.key -cert tls.crt \
        </dev/null >$folder/web.log 2>&1 &

    ip address add 9.9.9.9/32 dev lo
    ip address add 149.112.112.112/32 dev lo
    cat >$folder/upstream.conf <<END
tls mock { key-file "$folder/tls.key"; cert-file "$folder/tls.crt"; };
options {
    directory "$folder"; listen-on tls mock http default { 9.9.9.9; 149.112.112.112; };
    listen-on-v6 { none; }; pid-file none; notify no; dnssec-validation no;
};
controls { };
zone "." { type primary; file "root.signed"; };
END
    named -g -n 1 -c $folder/upstream.conf >$folder/upstream.log 2>&1 &
    soon answers 9.9.9.9 github.com +https
}
