# A container that runs one virtual machine, which is set up like Debian's cloud image.
ARG BASE
FROM ${BASE} AS packages
RUN set -eu; \
    apt-get update; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        linux-image-cloud-amd64 initramfs-tools zstd udev kmod e2fsprogs dmsetup apt-utils \
        cloud-init netplan.io apparmor systemd-timesyncd; \
    apt-get clean
# The machine cannot reach Debian's mirror, so it gets a repository with a member's packages. Their
# libraries are installed here: an emulated processor would need ten minutes for them.
ARG PACKAGES
RUN set -eu; \
    if [ -d /srv/mirror/pgdg ]; then \
        echo 'deb [trusted=yes] file:/srv/mirror/pgdg trixie-pgdg main' >>/etc/apt/sources.list; \
        apt-get update; \
    fi; \
    install='apt-get install -y --no-install-recommends'; \
    DEBIAN_FRONTEND=noninteractive $install \
        $($install -s $PACKAGES | awk '/^Inst (lib|perl|python3|locales)/ { print $2 }'); \
    apt-get clean; \
    mkdir -p /srv/debs/partial; \
    $install --download-only -o Dir::Cache::Archives=/srv/debs $PACKAGES; \
    cd /srv/debs; \
    apt-ftparchive packages . >Packages; \
    rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /etc/dpkg/dpkg.cfg.d/testbed; \
    echo 'deb [trusted=yes] file:/srv/debs ./' >/etc/apt/sources.list

FROM ${BASE}
RUN set -eu; \
    apt-get update; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        qemu-system-x86 qemu-utils e2fsprogs; \
    apt-get clean
COPY --from=packages / /guest
COPY guest /guest
# AppArmor has a hundred profiles for desktop programs, which confine nothing and slow down each boot.
RUN set -eu; \
    mkdir /vm; \
    cp /guest/boot/vmlinuz-* /vm/kernel; \
    cp /guest/boot/initrd.img-* /vm/initrd; \
    rm -f /guest/.dockerenv; \
    grep -l 'flags=(unconfined)' -d skip /guest/etc/apparmor.d/* | xargs rm; \
    : >/guest/etc/resolv.conf; \
    mkfs.ext4 -q -d /guest /vm/raw 8G; \
    qemu-img convert -O qcow2 /vm/raw /vm/base.qcow2; \
    rm -rf /vm/raw /guest
COPY start in-guest /usr/local/bin/
ENTRYPOINT ["start"]
