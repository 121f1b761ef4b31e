# The .rpm of the bundle. packaging/portable/packages fills the build root and defines the macros named rap_*.

# The files stay as they are in the bundle.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
# A host in FIPS mode refuses MD5 digests. The number 8 means SHA-256.
%global _binary_filedigest_algorithm 8
%global _binary_payload w6.gzdio
# The package is reproducible.
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: rap
Version: %{rap_version}
Release: 1
Summary: Secure Access Fabric: self-hosted access to private infrastructure
# /usr/share/doc/rap/copyright has the licences of the bundled libraries.
License: Apache-2.0
# No other package may take the private libraries for those of the system.
AutoReqProv: no
Requires: libc.so.6(GLIBC_2.34)(64bit)
Requires(pre): coreutils
Requires(post): coreutils, grep, sed, systemd
Requires(preun): coreutils, grep, sed, systemd
Recommends: /usr/sbin/setcap, /usr/bin/setpriv, /usr/bin/ssh, nftables, tzdata

# `rap release sign` reads the build line from the description.
%description
RAP gives users SSH, database, web, remote desktop and subnet access by name.
Run `rap init` to create a cluster, or `rap join` to add this host to a cluster.

%{rap_build_line}

%files -f %{rap_files}

# Each scriptlet receives the number of versions that will be installed afterwards. In an upgrade, the previous version's
# removal scriptlets run after the new version's installation scriptlets, and must not undo them.
%pre
if [ "$(id -u rap 2>/dev/null || echo 0)" -ge 1000 ] && [ ! -e /var/lib/rap/member ]; then
    case $(getent passwd rap) in *sh)
        echo "rap: the login account rap would own the node's keys. Rename it, or set its shell to /usr/sbin/nologin." >&2
        exit 1
        ;;
    esac
fi
if [ "$1" = 1 ]; then
    mkdir -p /usr/lib/rap
    : >/usr/lib/rap/installing
fi

%post
/usr/lib/rap/package-setup configure

%preun
[ "$1" != 0 ] || /usr/lib/rap/package-setup remove
# After a downgrade, package-setup is the earlier release's. One that does not know personal accounts could never lock them.
grep -q accounts-setup /usr/lib/rap/package-setup || /usr/lib/rap/accounts-setup remove

%postun
[ ! -e /run/rap-network-setup ] || sh /run/rap-network-setup removed
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
