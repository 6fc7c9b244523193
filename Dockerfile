# Made by `scripts/generate` from deploy/docker/Dockerfile.  Edit that file.
#
# The container image: see docs/guides/containers.md.  Build it in the root of the checkout:
#
#   docker build -t dns-node .
#
# SYSTEM is an image of Debian 13.  If the checkout has a folder `wheels`, the wheels that
# scripts/release has put there are used.  Otherwise, they are built here, and the version comes
# from .git, which does not become part of the image.
ARG SYSTEM=debian:trixie-slim

FROM $SYSTEM AS build
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates python3-venv
COPY . /src
WORKDIR /src
ENV PATH=/uv/bin:$PATH \
    SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt \
    UV_BUILD_CONSTRAINT="/src/deploy/requirements/build.txt /src/deploy/requirements/manual.txt /src/deploy/requirements/node.js.txt"
RUN python3 scripts/install-python /opt/dns-node/python \
    && /opt/dns-node/python/bin/python3 -m venv /uv \
    && pip install --quiet --require-hashes -r deploy/requirements/installer.txt
# This runs no shell script of the checkout, which may have lost its mode and line ends on Windows.
RUN [ -d wheels ] || { \
        apt-get install -y --no-install-recommends gcc git libc6-dev libkrb5-dev rustup \
        && rustup set profile minimal && rustup default 1.100 \
        && uv build --python /uv/bin/python --wheel --out-dir wheels \
        && pip wheel --quiet --no-deps --require-hashes --wheel-dir wheels -r deploy/requirements/kerberos.txt \
        && ls dns_node/page/page.js dns_node/page/manual.zip; \
    }
# Bytecode is checked by hash, because builders round or replace the times of files.
RUN python=/opt/dns-node/python/bin/python3 \
    && uv pip install --python $python --no-deps --require-hashes -r deploy/requirements/run.txt \
    && uv pip install --python $python --no-index wheels/*.whl \
    && mkdir /opt/dns-node/bin \
    && ln -s ../python/bin/python3 /opt/dns-node/bin/python \
    && ln -s python /opt/dns-node/bin/python3 \
    && ln -s ../python/bin/dns-node /opt/dns-node/bin/dns-node \
    && find /opt/dns-node -type d -name test -prune -exec rm -rf {} + \
    && $python -m compileall -q -f --invalidation-mode checked-hash /opt/dns-node/python/lib

FROM $SYSTEM AS dns-node
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates libgssapi-krb5-2 libstdc++6 \
    && rm -rf /var/lib/apt/lists/* /var/cache/* /var/log/* /usr/share/doc/* \
    && install -d -o 65532 -g 65532 -m 700 /var/lib/dns-node \
    && install -d -o 65532 -g 65532 /var/lib/fed
COPY --from=build /opt/dns-node /opt/dns-node
COPY deploy/docker/dns-config.json /etc/dns-node/
# COPY keeps the modes of the checkout, which depend on its umask.
RUN chmod -R a=rX,u+w /etc/dns-node
ENV PATH=/opt/dns-node/bin:/usr/bin:/bin \
    DNS_NODE_CONFIG=/etc/dns-node/dns-config.json \
    DNS_NODE_IMAGE=dns-node \
    container=oci
USER 65532:65532
WORKDIR /var/lib/dns-node
VOLUME /var/lib/dns-node
EXPOSE 53/udp 53/tcp 443/tcp 443/udp 853/tcp 853/udp 8080/tcp
HEALTHCHECK --start-period=30s CMD ["dns-node", "health"]
ENTRYPOINT ["dns-node"]

# With BIND and the programs that control it, for deploy/directadmin/bind.yml.  BIND reads what
# dns-node writes: both are the same user.
FROM dns-node AS with-bind
ENV PATH=$PATH:/usr/sbin:/sbin
USER root
RUN groupadd --gid 65532 bind \
    && useradd --uid 65532 --gid bind --home-dir /var/cache/bind --shell /usr/sbin/nologin bind \
    && apt-get update \
    && apt-get install -y --no-install-recommends bind9 bind9-utils \
    && rm -rf /var/lib/apt/lists/*
USER bind
VOLUME /var/lib/fed

# What spreads queries over the edges in deploy/docker/compose.yaml.
FROM $SYSTEM AS balancer
RUN apt-get update \
    && apt-get install -y --no-install-recommends dnsdist \
    && rm -rf /var/lib/apt/lists/* /var/cache/* /var/log/*
USER 65532:65532
ENTRYPOINT ["dnsdist", "--supervised", "--disable-syslog", "--config", "/etc/dnsdist.lua"]

FROM dns-node
