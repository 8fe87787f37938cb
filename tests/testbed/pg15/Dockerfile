# Debian 13 that can also install PostgreSQL 15, from Debian 12. Everything else stays as it is.
ARG BASE
FROM ${BASE}
RUN set -eu; \
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' \
        'Created-By: Packages' 'Release: trixie' | head -n 1); \
    echo "deb $mirror bookworm main" >/etc/apt/sources.list.d/bookworm.list; \
    printf '%s\n' 'Package: *' 'Pin: release n=bookworm' 'Pin-Priority: 100' \
        >/etc/apt/preferences.d/bookworm
