# Debian 13 with a mirror of PGDG's apt repository, where its users get PostgreSQL 18. The build context
# is a folder with the packages that need a build for Debian 13. The others are forky's: they need no
# newer C library. Whatever PGDG does not have comes from Debian 13, as for users.
ARG BASE
FROM ${BASE} AS packages
COPY *.deb /srv/mirror/pgdg/pool/
RUN set -eu; \
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' \
        'Created-By: Packages' 'Release: trixie' | head -n 1); \
    echo "deb $mirror forky main" >/etc/apt/sources.list.d/forky.list; \
    apt-get update; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends -t trixie \
        apt-utils busybox-static gnupg; \
    cd /srv/mirror/pgdg/pool; \
    apt-get download patroni python3-click pgbackrest libxml2-16 pgbouncer \
        postgresql-18-pgvector postgresql-18-pgaudit postgresql-18-cron postgresql-18-hypopg \
        postgresql-18-repack postgresql-18-timescaledb; \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/*
RUN set -eu; \
    cd /srv/mirror/pgdg; \
    architecture=$(dpkg --print-architecture); \
    suite=dists/trixie-pgdg; \
    mkdir -p $suite/main/binary-$architecture; \
    apt-ftparchive packages pool >$suite/main/binary-$architecture/Packages; \
    apt-ftparchive -o APT::FTPArchive::Release::Origin=apt.postgresql.org \
        -o APT::FTPArchive::Release::Suite=trixie-pgdg \
        -o APT::FTPArchive::Release::Codename=trixie-pgdg \
        -o APT::FTPArchive::Release::Architectures=$architecture \
        -o APT::FTPArchive::Release::Components=main release $suite >/srv/Release; \
    gpg --batch --quiet --passphrase '' --quick-generate-key testbed-pgdg rsa3072 sign never; \
    gpg --batch --quiet --clearsign --output $suite/InRelease /srv/Release; \
    gpg --armor --export testbed-pgdg >/srv/mirror/pgdg.asc; \
    chmod -R a+rX /srv/mirror

FROM ${BASE}
COPY --from=packages /srv/mirror /srv/mirror
# packages_pgdg_apt_url must be an http or https URL, so each host serves its mirror to itself.
COPY --from=packages /usr/bin/busybox /usr/local/bin/busybox
RUN set -eu; \
    cd /etc/systemd/system; \
    mkdir -p multi-user.target.wants; \
    printf '%s\n' '[Service]' 'DynamicUser=yes' \
        'ExecStart=busybox httpd -f -p 127.0.0.1:8088 -h /srv/mirror' >pgdg-mirror.service; \
    ln -s ../pgdg-mirror.service multi-user.target.wants/
# Debian's postgresql-common contains PGDG's key. On these hosts, its place has the mirror's key, so a
# deploy with default settings verifies the mirror's signature.
RUN set -eu; \
    key=/usr/share/postgresql-common/pgdg/apt.postgresql.org.asc; \
    dpkg-divert --local --no-rename --add $key; \
    mkdir -p ${key%/*}; \
    mv /srv/mirror/pgdg.asc $key
