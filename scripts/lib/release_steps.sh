# shellcheck shell=sh
# The steps that scripts/release shares with tests/artifacts.  The caller sets `home` to the
# checkout, `work` and `dist` to empty folders, and puts the checkout's Python on the PATH.
source=$work/source
locks=$source/deploy/requirements
DEBIAN_GLIBC=2_34 # as in deploy/debian/control

say() { printf '%s\n' "scripts/release: $*" >&2; }

# Sets the names that the tools have for Debian's architecture $1.
choose() {
    architecture=$1
    case $architecture in
    amd64) machine=x86_64 ;;
    arm64) machine=aarch64 ;;
    esac
    target=$machine-unknown-linux-gnu
    built=$work/$architecture/built
}

# Exports the commit as it is in git.  Its version is also valid for Debian, and sorts in the same
# order there.
export_source() {
    mkdir -p "$source" "$dist"
    git -C "$home" archive HEAD | tar -x -C "$source"
    version=$(python "$source/dns_node/version.py")
    say "building $version"
}

# Sets `wheel`.  The wheel is built from the source archive, so that one is known to be complete.
build_python_packages() {
    python -m uv build --python "$(command -v python)" --build-constraints "$locks/build.txt" \
        --config-setting=--build-option=--plat-name="linux_$machine" --out-dir "$built" "$source"
    cp "$built"/*.tar.gz "$dist/"
    wheel=$(echo "$built"/*.whl)
    # One of these may be left out silently.
    for part in dns_node/_native.abi3.so dns_node/page/page.js dns_node/page/manual.zip; do
        python -m zipfile --list "$wheel" | grep "^$part " >&2 || { say "no $part"; exit 1; }
    done
}

# PyPI has no wheel of gssapi for Linux.  This one uses the Kerberos library of the system.
build_kerberos_wheel() {
    python -m pip wheel --quiet --no-deps --require-hashes --wheel-dir "$built/kerberos" \
        --requirement "$locks/kerberos.txt"
}

# Installs Python, the libraries and the node in $1, to run in /opt/dns-node.  Only pysyncobj, which
# is pure Python, comes without a wheel.
fill_environment() {
    python "$source/scripts/install-python" "$1/python" --prefix /opt/dns-node/python
    mkdir "$1/bin"
    ln -s ../python/bin/python3 "$1/bin/python"
    packages=$1/python/lib/python$(cat "$source/.python-version")/site-packages
    python -m uv pip install --quiet --python "$(command -v python)" --link-mode copy \
        --python-platform "$machine-manylinux_$DEBIAN_GLIBC" --target "$packages" \
        --only-binary :all: --no-binary pysyncobj --build-constraints "$locks/build.txt" \
        --require-hashes --no-deps --requirement "$locks/run.txt"
    for each_wheel in "$wheel" "$built"/kerberos/*.whl; do
        python -m zipfile -e "$each_wheel" "$packages"
    done
    if grep -rlE --include='*.so' 'GLIBC_2\.(3[5-9]|[4-9][0-9])' "$packages/gssapi" >&2; then
        say "these files need a newer C library than Debian 12 has; build the package there"
        exit 1
    fi
    rm -rf "${packages:?}/bin" "$packages/.lock"
    find "$packages" -type d -name test -prune -exec rm -rf {} +
}

# Only for this machine's architecture.
build_debian_package() (
    cd "$source"
    root=$work/$architecture/debian
    opt=$root/opt/dns-node
    mkdir -p "$opt" "$root/DEBIAN" "$root/etc/dns-node" \
        "$root/usr/bin" "$root/usr/lib/systemd/system" "$root/usr/share/doc/dns-node"
    fill_environment "$opt"
    install -m755 deploy/debian/dns-node "$opt/bin/"
    ln -s /opt/dns-node/bin/dns-node "$root/usr/bin/dns-node"
    install -m644 deploy/dns-node.service deploy/dns-node@.service "$root/usr/lib/systemd/system/"
    install -m600 deploy/debian/node.env "$root/etc/dns-node/" # it may get a join token
    mkdir -p "$root/usr/share/dns-node"
    cp -r deploy/failover deploy/debian/dns-config.json "$root/usr/share/dns-node/"
    chmod -R u=rwX,go=rX "$root/usr/share/dns-node"
    install -m644 LICENSE "$root/usr/share/doc/dns-node/copyright"
    install -Dm644 -t "$root/usr/share/doc/dns-node/examples" deploy/dns-config.sample.json
    install -Dm644 -t "$root/usr/share/man/man8" deploy/dns-node.8
    gzip -9n "$root/usr/share/man/man8/dns-node.8"
    install -m755 deploy/debian/pre* deploy/debian/post* "$root/DEBIAN/"
    install -m644 deploy/debian/conffiles "$root/DEBIAN/"
    sed "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/
        s/@SIZE@/$(du -sk "$root" | cut -f 1)/" deploy/debian/control >"$root/DEBIAN/control"
    DPKG_DEB_COMPRESSOR_TYPE=${DPKG_DEB_COMPRESSOR_TYPE:-xz} dpkg-deb --root-owner-group --build "$root" \
        "$dist/dns-node_${version}_$architecture.deb"
)

# Puts the wheels where the Dockerfile looks for them.
add_wheels_to_source() {
    mkdir "$source/wheels"
    cp "$wheel" "$built"/kerberos/*.whl "$source/wheels/"
}
