# Adds systemd, SSH and sudo to a distribution's base image. Nothing of the cluster is installed.
ARG BASE
FROM ${BASE} AS plain

# Remove policy-rc.d: on real hosts, packages start their services, and the deploy must handle that.
# force-unsafe-io skips fsync. If a test host crashes during an installation, it is replaced.
RUN set -eu; \
    if command -v apt-get >/dev/null; then \
        rm -f /usr/sbin/policy-rc.d; \
        echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/testbed; \
        apt-get update; \
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
            systemd systemd-sysv dbus openssh-server sudo \
            python3-minimal iproute2 procps ca-certificates; \
        apt-get clean; \
        rm -rf /var/lib/apt/lists/*; \
    else \
        dnf -y install systemd dbus openssh-server sudo util-linux \
            python3 iproute procps-ng ca-certificates; \
        dnf clean all; \
        systemctl enable sshd; \
    fi

# Mask consoles, which containers do not have, and file systems that belong to the machine's kernel.
# Make pam_loginuid optional: it fails if the Docker engine was started from a login session.
# Enterprise Linux's /etc/shadow has mode 000. On a machine with Ubuntu 24.04, AppArmor keeps
# unix_chkpwd from reading such a file, so sudo and SSH logins would fail.
RUN set -eu; \
    rm -f /etc/ssh/ssh_host_* /var/lib/dbus/machine-id; \
    : >/etc/machine-id; \
    systemctl set-default multi-user.target; \
    systemctl mask getty.target console-getty.service dev-hugepages.mount \
        sys-fs-fuse-connections.mount sys-kernel-config.mount sys-kernel-debug.mount \
        sys-kernel-tracing.mount; \
    sed -i 's/required\(.*pam_loginuid\)/optional\1/' /etc/pam.d/*; \
    useradd --create-home --shell /bin/bash deploy; \
    chmod u+r /etc/shadow; \
    echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy; \
    chmod 440 /etc/sudoers.d/deploy

COPY entrypoint.sh /entrypoint.sh
ENV container=docker
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["/entrypoint.sh"]

# A host as hardening guides and central management leave it. The end-to-end tests run on this image,
# so every test covers what a deploy must tolerate. `make demo` uses the plain one.
FROM plain AS hardened

# Automatic restarts after updates, and Ubuntu's coreutils since 25.10. Those of Debian 13 are too old:
# their sha256sum stops at the first missing file.
RUN set -eu; \
    if command -v apt-get >/dev/null; then \
        rust=$(grep -qx VERSION_CODENAME=forky /etc/os-release && echo rust-coreutils || :); \
        apt-get update; \
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
            needrestart $rust; \
        apt-get clean; \
        rm -rf /var/lib/apt/lists/*; \
        for path in ${rust:+$(dpkg -L coreutils | grep '^/usr/bin/.')}; do \
            coreutils ln -sf coreutils "$path"; \
        done; \
        echo '$nrconf{restart} = "a";' >/etc/needrestart/conf.d/automatic.conf; \
    fi

# A proxy that is down, variables for psql, a strict umask, banners, and a hardened sshd.
COPY hardened /
RUN set -eu; \
    chmod 600 /etc/ssh/sshd_config.d/00-hardened.conf; \
    sed -i '1i echo "Authorized use only"' /home/deploy/.bashrc; \
    sed -i -e '/^UMASK/d' -e '$aUMASK 027' /etc/login.defs
