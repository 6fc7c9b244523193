# shellcheck shell=sh
# The steps that scripts/release shares with tests/artifacts.  The caller sets `home` to the
# checkout, `work` and `dist` to empty folders, and puts the checkout's Python on the PATH.
source=$work/source
locks=$source/deploy/requirements
DEBIAN_GLIBC=2_34 # as in deploy/debian/control
PYTHONS="3.11 3.12 3.13 3.14 3.15"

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

# Fills the environment $1 for all versions of Python: each finds its own extension modules by
# their names.  Only pysyncobj, which is pure Python, comes without a wheel.
fill_environment() {
    packages=$1/lib/python3.11/site-packages
    for python in $PYTHONS; do
        python -m uv pip install --quiet --python "$(command -v python)" --python-version "$python" \
            --python-platform "$machine-manylinux_$DEBIAN_GLIBC" --target "$built/$python" \
            --only-binary :all: --no-binary pysyncobj --build-constraints "$locks/build.txt" \
            --require-hashes --no-deps --requirement "$locks/run.txt"
        cp -rlf "$built/$python"/* "$packages/"
        [ "$python" = 3.11 ] || ln -s python3.11 "$1/lib/python$python"
    done
    twice=$(cd "$packages" && printf '%s\n' *.dist-info | cut -d - -f 1 | sort | uniq -d)
    [ -z "$twice" ] || { say "run.txt must have one version for all Pythons of: $twice"; exit 1; }
    python -m zipfile -e "$wheel" "$packages"
    rm -rf "${packages:?}/bin"
    find "$1" -type d -name test -prune -exec rm -rf {} +
}

build_debian_package() (
    cd "$source"
    root=$work/$architecture/debian
    opt=$root/opt/dns-node
    mkdir -p "$opt/bin" "$opt/lib/python3.11/site-packages" "$root/DEBIAN" "$root/etc/dns-node" \
        "$root/usr/bin" "$root/usr/lib/systemd/system" "$root/usr/share/doc/dns-node"
    fill_environment "$opt"
    ln -s /usr/bin/python3 "$opt/bin/python"
    printf 'home = /usr/bin\ninclude-system-site-packages = false\n' >"$opt/pyvenv.cfg"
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

# Puts the wheel where the Dockerfile looks for it.
add_wheel_to_source() {
    mkdir "$source/wheels"
    cp "$wheel" "$source/wheels/"
}
