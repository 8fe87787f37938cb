%global base /usr/pgsql-18
Name:     postgresql18
Version:  %{deb postgresql-18}
Release:  1PGDG%{?dist}
Summary:  PostgreSQL client programs
License:  PostgreSQL
AutoReqProv: no
Provides: postgresql >= %{version}-%{release}
Requires: %{name}-libs%{?_isa} = %{version}-%{release}
%description
Debian's binaries in the paths of PGDG's packages.

%package libs
Summary:  PostgreSQL libraries
AutoReqProv: no
Provides: postgresql-libs = 18
%description libs
Other packages depend on this name. Debian's libpq is part of the image.

%package server
Summary:  PostgreSQL server
AutoReqProv: no
Provides: postgresql-server >= %{version}-%{release}
Provides: user(postgres) group(postgres)
Requires: %{name}%{?_isa} = %{version}-%{release} %{name}-libs%{?_isa} = %{version}-%{release}
%description server
The server. Its unit is disabled, and the installation does not create a database cluster.

%package contrib
Summary:  PostgreSQL's contributed modules
AutoReqProv: no
Provides: postgresql-contrib >= %{version}-%{release}
Requires: %{name}-server%{?_isa} = %{version}-%{release}
Requires: openssl-libs >= 3.4
%description contrib
Some programs. The modules are part of the server package, as on Debian.

%install
mkdir -p %{buildroot}%{base} %{buildroot}%{_unitdir} %{buildroot}%{_tmpfilesdir}
cp -a /usr/lib/postgresql/18/bin /usr/lib/postgresql/18/lib %{buildroot}%{base}/
cp -a /usr/share/postgresql/18 %{buildroot}%{base}/share
# PGDG changes this default.
echo 'logging_collector = on' >>%{buildroot}%{base}/share/postgresql.conf.sample
# Debian's paths of libraries and data files are compiled into the server. There is no bin directory
# next to them, so a deploy cannot mistake this host for Debian.
mkdir -p %{buildroot}/usr/lib/postgresql/18 %{buildroot}/usr/share/postgresql
ln -s %{base}/lib %{buildroot}/usr/lib/postgresql/18/lib
ln -s %{base}/share %{buildroot}/usr/share/postgresql/18
mkdir -p %{buildroot}/var/lib/pgsql/18/data %{buildroot}/var/lib/pgsql/18/backups
echo 'd /run/postgresql 0755 postgres postgres -' >%{buildroot}%{_tmpfilesdir}/postgresql-18.conf
echo %{base}/lib/ >%{buildroot}%{base}/share/postgresql-18-libs.conf
cat >%{buildroot}%{_unitdir}/postgresql-18.service <<EOF
[Unit]
Description=PostgreSQL 18 database server
After=network-online.target
[Service]
Type=notify
User=postgres
Group=postgres
Environment=PGDATA=/var/lib/pgsql/18/data/
OOMScoreAdjust=-1000
ExecStart=%{base}/bin/postgres -D \${PGDATA}
ExecReload=/bin/kill -HUP \$MAINPID
KillMode=mixed
KillSignal=SIGINT
TimeoutSec=infinity
[Install]
WantedBy=multi-user.target
EOF

%pre server
%add_user postgres /var/lib/pgsql /bin/bash 26
%post server
%daemon_reload
systemd-tmpfiles --create postgresql-18.conf >/dev/null 2>&1 || :
%post
for program in psql clusterdb createdb createuser dropdb dropuser pg_basebackup pg_dump \
    pg_dumpall pg_restore reindexdb vacuumdb; do
    update-alternatives --install /usr/bin/$program pgsql-$program %{base}/bin/$program 1800 \
        >/dev/null
done
%preun
[ $1 -gt 0 ] || for program in psql clusterdb createdb createuser dropdb dropuser pg_basebackup \
    pg_dump pg_dumpall pg_restore reindexdb vacuumdb; do
    update-alternatives --remove pgsql-$program %{base}/bin/$program
done

%files
%dir %{base}
%dir %{base}/bin
%{base}/bin/clusterdb
%{base}/bin/create*
%{base}/bin/drop*
%{base}/bin/pgbench
%{base}/bin/pg_basebackup
%{base}/bin/pg_combinebackup
%{base}/bin/pg_config
%{base}/bin/pg_createsubscriber
%{base}/bin/pg_dump*
%{base}/bin/pg_isready
%{base}/bin/pg_receivewal
%{base}/bin/pg_restore
%{base}/bin/pg_wal*
%{base}/bin/psql
%{base}/bin/reindexdb
%{base}/bin/vacuumdb
%dir %{base}/share
%{base}/share/psqlrc.sample
/usr/share/postgresql/18
%files libs
%{base}/share/postgresql-18-libs.conf
%files server
%{base}/bin/initdb
%{base}/bin/pg_archivecleanup
%{base}/bin/pg_checksums
%{base}/bin/pg_controldata
%{base}/bin/pg_ctl
%{base}/bin/pg_resetwal
%{base}/bin/pg_rewind
%{base}/bin/pg_test_*
%{base}/bin/pg_upgrade
%{base}/bin/pg_verifybackup
%{base}/bin/postgres
%{base}/lib
%{base}/share/*
%exclude %{base}/share/psqlrc.sample
%exclude %{base}/share/postgresql-18-libs.conf
/usr/lib/postgresql/18/lib
%{_unitdir}/postgresql-18.service
%{_tmpfilesdir}/postgresql-18.conf
%attr(700,postgres,postgres) %dir /var/lib/pgsql
%attr(700,postgres,postgres) %dir /var/lib/pgsql/18
%attr(700,postgres,postgres) %dir /var/lib/pgsql/18/data
%attr(700,postgres,postgres) %dir /var/lib/pgsql/18/backups
%files contrib
%{base}/bin/oid2name
%{base}/bin/pg_amcheck
%{base}/bin/pg_recvlogical
%{base}/bin/vacuumlo
