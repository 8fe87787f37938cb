Name:     tar
Version:  %{deb tar}
Release:  1%{?dist}
Summary:  An archiver
License:  GPL-3.0-or-later
AutoReqProv: no
%description
Debian's tar. A minimal installation of Enterprise Linux has none.

%install
%take tar

%files
/usr/bin/tar
