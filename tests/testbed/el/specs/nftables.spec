Name:     nftables
Version:  %{deb libnftables1}
Release:  1%{?dist}
Summary:  nft, without files
License:  GPL-2.0-only
AutoReqProv: no
%description
The image has Debian's program.

%files
