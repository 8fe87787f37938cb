# Emulates a host with Enterprise Linux, built from Debian's packages: see README.md.
ARG BASE

# Installs Debian's packages of all components. The RPM packages are built from their files.
FROM ${BASE} AS donor
RUN set -eu; \
    mkdir -p /etc/postgresql-common; \
    echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf; \
    apt-get update; \
    dpkg-query -W -f '${Package}\n' >/srv/base; \
    stack="postgresql-18 postgresql-client-18 patroni python3-etcd etcd-server etcd-client haproxy \
        keepalived pgbouncer pgbackrest firewalld chrony dnf-plugins-core"; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        dnf rpm createrepo-c gnupg systemd openssh-server openssh-client $stack; \
    dpkg-query -W -f '${Package}\n' | grep -vxF -f /srv/base | grep -vxE "$(echo $stack \
        | tr ' ' '|')|postgresql(-client)?-common|python3-(firewall|psycopg2|psutil)|createrepo-c|gnupg" \
        >/srv/libraries

FROM donor AS packages
ARG RELEASE
COPY build take macros postgresql.modules.yaml /srv/el/
COPY specs /srv/el/specs
RUN sh /srv/el/build ${RELEASE}

# The libraries that the binaries need are part of the image.
FROM ${BASE}
COPY --from=packages /srv/libraries /srv/libraries
RUN set -eu; \
    rm -f /usr/sbin/policy-rc.d; \
    apt-get update; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        $(cat /srv/libraries) curl nftables sudo dbus systemd-sysv iproute2 procps ca-certificates; \
    apt-get clean; \
    rm -rf /srv/libraries /var/lib/apt
ARG RELEASE
COPY --from=packages /srv/mirror /srv/mirror
COPY sshd.service /usr/lib/systemd/system/sshd.service
COPY convert /srv/convert
RUN sh /srv/convert ${RELEASE}; rm /srv/convert
