# Containers and Kubernetes without an engine.  Each `check_` gets the words of a command.

# What would run in a container runs on this machine.
check_docker() {
    case $2 in
        build)
            [[ "$* " =~ \ -f\ ([^ ]+) ]] && local file=${BASH_REMATCH[1]} || local file=Dockerfile
            test -f $file
            IMAGES+=" $4 "
            ;;
        push | run) [[ $IMAGES = *" ${!#} "* ]] && STARTED+=" $* " ;;
        stop | rm) [[ $STARTED = *" --name $3 "* ]] ;;
        exec) "${@:4}" ;;
        volume) docker-compose --profile '*' config | grep -x " *name: $4" ;;
        *) echo "docker $2 is not known here"; return 1 ;;
    esac
}

# Compose knows the options, and the profile has the services.
check_compose() {
    local word services=$(docker-compose $2 $3 config --services)
    "${@:1:4}" --help "${@:5}" | grep "^Usage: .* compose $4 "
    for word in "${@:5}"; do
        case $word in
            -* | udp | [0-9]*) ;;
            dns-node) dns-node "${@:7}"; return ;;
            *) grep -x ${word%=*} <<<$services ;;
        esac
    done
}

# A new, empty Kubernetes.  Its API server checks and keeps objects; nothing acts on them.
start_kubernetes() {
    [ -z "$KUBERNETES" ] || { kill -KILL $KUBERNETES; wait $KUBERNETES || :; }
    local folder=$(mktemp -d -p /root)
    export KUBECONFIG=$folder/config
    etcd --data-dir $folder/etcd >$folder/etcd.log 2>&1 &
    KUBERNETES=$!
    openssl genrsa -out $folder/key
    echo admin,admin,1,system:masters >$folder/tokens
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir $folder \
        --bind-address 127.0.0.1 --advertise-address 192.0.2.1 --token-auth-file $folder/tokens \
        --service-account-key-file $folder/key --service-account-signing-key-file $folder/key \
        --service-account-issuer https://localhost --service-cluster-ip-range 10.96.0.0/24 \
        >$folder/api.log 2>&1 &
    KUBERNETES+=" $!"
    cat >$KUBECONFIG <<END
clusters:
  - {name: here, cluster: {server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}
users: [{name: admin, user: {token: admin}}]
contexts: [{name: here, context: {cluster: here, user: admin}}]
current-context: here
END
    soon curl -fk -H 'Authorization: Bearer admin' https://127.0.0.1:6443/readyz
}

has_what_the_page_names() {
    kubectl -n dns-node get statefulset/dns-node deployment/dns-node-workers service/dns-node{,-http}
    kubectl -n dns-node get statefulset/dns-node -o yaml | grep 'image: registry.example.com/dns-node:build-1'
}

# The API server keeps fields that it doesn't know, so each is looked for in the operator too.
change_the_sample() {
    local field change=$(cat)
    kubectl patch dnscluster example --type merge --patch "$change"
    for field in $(grep -oP '\w+(?=:)' <<<$change); do
        grep -rqE "[\".]$field[\".]" $CHECKOUT/deploy/operator/dns_node_operator --include '*.py' ||
            { echo "the operator does not read $field"; return 1; }
    done
}

# A StatefulSet makes the pod, and the pod has the port.
check_pod() {
    kubectl $2 $3 get statefulset ${5%-0} -o yaml >/run/pod
    if [ $4 = exec ]; then "${@:7}"; else grep "containerPort: $6$" /run/pod; fi
}
