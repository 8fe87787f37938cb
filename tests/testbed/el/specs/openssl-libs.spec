Name:     openssl-libs
Version:  3.5
Release:  1%{?dist}
Summary:  OpenSSL, without files
License:  Apache-2.0
AutoReqProv: no
%description
PostgreSQL needs this version, so dnf upgrades an older one.

%package -n openssh-server
Summary:  sshd, without files
%description -n openssh-server
As on Enterprise Linux 9, no dependency says that it has to be upgraded with OpenSSL.

%files
%files -n openssh-server
