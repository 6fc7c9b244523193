# An Internet of one signed zone, the root, in which one signature is wrong.
start_internet() {
    [ ! -e internet ] || return 0 # An earlier page of this session has started it.
    ip address add 198.51.100.1/24 dev lo
    mkdir internet
    cat /etc/root.hints - >internet/root <<'END'
. 3600 SOA root. root. 1 3600 600 86400 300
www.iana.org. 3600 A 198.51.100.80
github.com. 3600 A 198.51.100.85
pagead2.googlesyndication.com. 3600 A 198.51.100.87
www.badsig.example. 3600 A 198.51.100.81
www.bad.example. 3600 A 198.51.100.82
corp.example. 3600 A 198.51.100.83
$GENERATE 1-400 host$. 3600 A 198.51.100.84
dns.example.net. 3600 A 192.0.2.1
END
    cp internet/$(dnssec-keygen -q -K internet -a 13 -f KSK .).key /etc/root.key
    dnssec-signzone -q -S -z -K internet -d internet -o . internet/root
    sed -i 's/100\.81$/100.66/' internet/root.signed
    cat >internet/named.conf <<END
options {
    directory "$PWD/internet"; listen-on { 198.51.100.1; }; listen-on-v6 { none; };
    pid-file none; recursion no; notify no; dnssec-validation no;
};
controls { };
zone "." { type primary; file "root.signed"; };
END
    named -g -n 1 -c internet/named.conf >internet/log 2>&1 &
    soon answers 198.51.100.1 www.iana.org
    configure 'del(.access) | .recursion.trust_anchors = "/etc/root.key"'
    ctl RELOAD
}

resolve_for_the_office() {
    start_internet
    configure '.access.recursion = ["127.0.0.0/8", "192.0.2.0/24"]'
    ctl RELOAD
}

# One certificate, which this machine trusts, for the node and for a web server.
get_certificates() {
    local files=/etc/dns-node/dns.example.net
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9 -subj /CN=test \
        -keyout $files.key -out $files.crt -addext subjectAltName=DNS:dns.example.net,DNS:www.iana.org
    cat $files.crt >>/etc/ssl/certs/ca-certificates.crt
    unset CURL_CA_BUNDLE SSL_CERT_FILE SSL_CERT_DIR
    openssl s_server -www -accept 198.51.100.80:443 -key $files.key -cert $files.crt \
        </dev/null >web.log 2>&1 &
    soon curl -k https://198.51.100.80
}
