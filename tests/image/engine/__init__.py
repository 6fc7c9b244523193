"""A small `docker` command, made of Buildah and systemd-nspawn.

It needs these variables, and runs containers only in the network namespace of a simulated host:

    ENGINE_PYTHON   the Python that runs it
    ENGINE_FOLDER   the downloads and the images, which all hosts share
    ENGINE_HOST     the folder for the tags, containers and volumes of one host

It has no registry, seccomp profile, resource limits or IPv6 on the bridge.  It runs no health
checks, and restarts no container.
"""
