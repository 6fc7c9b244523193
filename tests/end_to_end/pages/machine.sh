# Sets up the machine of the manual's reader, as install.md leaves it, and gives the shell what the
# files in premises/ use.  CHECKOUT and PYTHON are those of the tests.
set -o errtrace
shopt -s expand_aliases
ip link set lo up
ip address add 192.0.2.1/24 dev lo
layers=$(mktemp -d)
mount -t tmpfs layers $layers
for folder in etc var opt root run; do
    mkdir -p $layers/$folder/new $layers/$folder/work
    options=lowerdir=/$folder,upperdir=$layers/$folder/new,workdir=$layers/$folder/work
    mount -t overlay overlay -o $options /$folder
done
umount -l $layers && rmdir $layers
echo nameserver 192.0.2.1 >/etc/resolv.conf
rm -rf /etc/dns-node /var/lib/dns-node
mkdir -p /etc/dns-node /var/lib/dns-node /root/reader /opt/dns-node/bin
cd /root/reader
printf '#!/bin/sh\nPYTHONPATH=%s exec %s -m dns_node "$@"\n' "$CHECKOUT" "$PYTHON" \
    >/opt/dns-node/bin/dns-node
chmod +x /opt/dns-node/bin/dns-node
export PATH=/opt/dns-node/bin:$PATH DNS_NODE_ID=0 DNS_NODE_CONFIG=/etc/dns-node/dns-config.json
export HOME=/root
alias ctl='dns-node ctl'

# soon COMMAND...: repeats it until it succeeds.
soon() {
    local end=$((SECONDS + 120))
    until "$@" >/run/soon.log 2>&1; do
        [ $SECONDS -lt $end ] || { echo "not in time: $*"; tail -n 20 /run/soon.log /root/reader/node.log; return 1; }
        sleep 0.1
    done
}

# answers SERVER NAME [OPTION...]: whether it has an address for the name.
answers() { dig +short +tries=1 +time=1 "@$@" | grep -q '^[0-9]'; }

# tests_python WORDS...: runs the Python of the tests.
tests_python() { PYTHONPATH=$CHECKOUT $PYTHON -P "$@"; }

# configure FILTER: changes the node's configuration with jq.
configure() { jq "$1" $DNS_NODE_CONFIG >/run/configured && cat /run/configured >$DNS_NODE_CONFIG; }

sudo() { "$@"; }

# There is no systemd here.  Like it, this starts a service with mounts of its own, and returns when
# the service is ready; `run_NAME` and `is_ready_NAME` say how.
systemctl() {
    local pid=/var/lib/dns-node/$2.pid
    case $1 in
        daemon-reload) ;;
        disable) [ $2 != --now ] || systemctl stop $3 ;;
        enable) [ $2 != --now ] || start_services "${@:3}" ;;
        kill) kill -s ${3#--signal=} $(</var/lib/dns-node/$4.pid) ;;
        restart) systemctl stop $2 && systemctl start $2 ;;
        stop) [ ! -e $pid ] || { kill $(<$pid) && soon test ! -e /proc/$(<$pid) && rm $pid; } ;;
        start) start_services $2 ;;
        *) echo "systemctl $1 is not known here"; return 1 ;;
    esac
}

# start_services UNIT...: all at once, because the nodes of a cluster wait for each other.
start_services() {
    local unit name
    for unit; do
        name=${unit%@*}
        [ $name != dns-node ] || expect_notice $unit
        unshare --mount bash -c "$(declare -f run_$name); run_$name $unit" </dev/null >>$unit.log 2>&1 &
        echo $! >/var/lib/dns-node/$unit.pid
    done
    for unit; do soon is_ready_${unit%@*} $unit || { tail $unit.log; return 1; }; done
}

run_dns-node() {
    unset DNS_NODE_ID DNS_NODE_CONFIG
    while read -r line; do [ -z "$line" ] || export "$line"; done </etc/dns-node/node.env
    [ $1 = dns-node ] || NODE_ID=${1#*@}
    NOTIFY_SOCKET=/run/notify-$1 exec dns-node -s -n $NODE_ID -c /etc/dns-node/dns-config.json $OPTIONS --workers 1
}
is_ready_dns-node() { [ ! -e /run/notify-$1 ]; }

# The socket /run/notify-UNIT is there until its node has said that it is ready.
expect_notice() {
    $PYTHON -IS -c 'import os, socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
while b"READY=1" not in listener.recv(4096):
    pass
os.unlink(sys.argv[1])' /run/notify-$1 &
    soon test -S /run/notify-$1
}

# The only root server that anything here knows; premises/internet.sh starts it.
printf '. 3600 NS root.\nroot. 3600 A 198.51.100.1\n' >/etc/root.hints
echo NODE_ID=0 >/etc/dns-node/node.env
cat >$DNS_NODE_CONFIG <<'END'
{
  "data_dir": "/var/lib/dns-node/node-{id}",
  "nodes": {
    "0": {
      "raft_loc": "192.0.2.1:4321", "query_loc": "192.0.2.1:53",
      "http_loc": "127.0.0.1:8080", "metrics_loc": "192.0.2.1:9153"
    }
  },
  "access": {"recursion": []},
  "recursion": {"root_hints": "/etc/root.hints"}
}
END
ln -s dns-node.log node.log
systemctl start dns-node
ctl - <<'END'
SETTINGS auto_zones.name_servers ns1.example.com
ADD: ns1.example.com A 192.0.2.1
ADD: www.example.com A 192.0.2.7
END
for file in $CHECKOUT/tests/end_to_end/pages/premises/*.sh; do source $file; done
