# The packages that PGDG's Patroni depends on. The interpreter is Debian's.
%if %{rhel} >= 10
Name:     python3
Provides: python3.12
%else
Name:     python3.12
%endif
Version:  3.12.0
Release:  1%{?dist}
Summary:  Python, without files
License:  PSF
AutoReqProv: no
%description
Patroni uses the Python of the image, which is Debian's.

%package -n python3.12-psycopg2
Summary:  psycopg2
AutoReqProv: no
%description -n python3.12-psycopg2
Debian's.

%package -n python3.12-psutil
Summary:  psutil
AutoReqProv: no
%description -n python3.12-psutil
Debian's.

%package -n python3.12-etcd
Summary:  python-etcd
AutoReqProv: no
Requires: python3.12-dns
%description -n python3.12-etcd
Debian's.

%package -n python3.12-dns
Summary:  dnspython, without files
AutoReqProv: no
%description -n python3.12-dns
dnspython is part of the image.

%install
%take python3-psycopg2 python3-psutil python3-etcd

%files
%files -n python3.12-psycopg2
/usr/lib/python3/dist-packages/psycopg2*
%files -n python3.12-psutil
/usr/lib/python3/dist-packages/psutil*
%files -n python3.12-etcd
/usr/lib/python3/dist-packages/etcd
/usr/lib/python3/dist-packages/python_etcd*
%files -n python3.12-dns
