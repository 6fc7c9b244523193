ARG SYSTEM

# Debian's Redis stands in for the official image.
FROM $SYSTEM AS redis
RUN apt-get update \
    && apt-get install -y --no-install-recommends redis-server \
    && rm -rf /var/lib/apt/lists/* /var/cache/*
# Like the official image, it accepts clients from other containers.
ENTRYPOINT ["sh", "-c", "exec \"$@\" --protected-mode no", "sh"]

# The node asks only the mock root server.
FROM localhost/unchanged AS dns-node
USER root
RUN printf '. 60 NS root.test.\nroot.test. 60 A 192.0.2.53\n' >/etc/root.hints
USER 65532:65532
ENV DNS_NODE_RECURSION_ROOT_HINTS=/etc/root.hints DNS_NODE_RECURSION_VALIDATION=false \
    DNS_NODE_TRANSFERS_NOTIFY_NS=false
