# The operator.  Build it in the root of the checkout:
#
#   docker build -t dns-node-operator -f deploy/operator/Dockerfile .
ARG PYTHON=python:3.15-slim

FROM $PYTHON
COPY deploy/requirements/operator.txt /operator/requirements.txt
RUN python3 -m venv --without-pip /opt/operator \
    && python3 -m pip --python /opt/operator install --no-cache-dir --no-compile --no-deps \
        --require-hashes -r /operator/requirements.txt
COPY deploy/operator/dns_node_operator /operator/dns_node_operator
# This file replaces the package's symbolic link to it, which a checkout on Windows lacks.
COPY deploy/helm/dns-node/files/cluster_secrets.py /operator/
# COPY keeps the modes of the checkout, which depend on its umask.  Bytecode is checked by hash,
# because builders round or replace the times of files.
RUN mv /operator/cluster_secrets.py /operator/dns_node_operator/ \
    && python3 -m compileall -q -f --invalidation-mode checked-hash /opt/operator/lib /operator \
    && chmod -R a=rX,u+w /operator
# kopf needs the name of its user.  The variable USER provides one for every user ID.
ENV PATH=/opt/operator/bin:$PATH \
    PYTHONPATH=/operator \
    USER=dns-node
USER 65532:65532
ENTRYPOINT ["kopf", "run", "-m", "dns_node_operator.handlers", "--all-namespaces"]
