#!/bin/sh
# Installs RAP on this host, joins the cluster and turns on keyless SSH. It is safe to run this script again.
#
# Usage: RAP_TOKEN=TOKEN sh install.sh [--name N] [--listen IP:PORT] [--advertise HOST:PORT] [--role R] [--timeout T]
#        [--https-fallback URL] [--again] [--accounts on|off] [--sudo on|off] [--groups LIST] [--uids A-B]
#
# Everything is inside one pair of braces, so a shell runs no part of a truncated copy.
{
    set -eu

    authority='@ADDRESS@'
    pin='@PIN@'
    cluster_id='@CLUSTER_ID@'
    mirror='@MIRROR@'
    # One line per package: system, SHA-256, version and file name.
    packages='@PACKAGES@'

    # Only `rap join` receives the token, on its standard input.
    unset token
    token=${RAP_TOKEN:-}
    unset RAP_TOKEN
    PATH=$PATH:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    work=
    unpacked=

    say() { printf 'rap-install: %s\n' "$*" >&2; }
    fail() {
        say "$*"
        exit 1
    }
    has() { command -v "$1" >/dev/null 2>&1; }
    require() {
        for tool in "$@"; do
            has "$tool" || fail "$tool is missing. Install it, and run the line again."
        done
    }
    as_root() {
        if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
    }
    has_proxy() { [ -n "${https_proxy:-}${HTTPS_PROXY:-}${all_proxy:-}${ALL_PROXY:-}" ]; }
    # sudo removes the proxy variables. They must not be arguments, because they may contain a password.
    as_root_with_proxy() {
        keep=--preserve-env=http_proxy,https_proxy,HTTPS_PROXY,all_proxy,ALL_PROXY,no_proxy,NO_PROXY
        if [ "$(id -u)" = 0 ] || ! has_proxy; then
            as_root "$@"
        elif sudo "$keep" true </dev/null 2>/dev/null; then
            sudo "$keep" "$@"
        else
            say "sudo does not pass on the proxy variables. If this host needs the proxy, run the line as root."
            sudo "$@"
        fi
    }
    # Runs a command as root, with the join token on its standard input. A public join token also needs the source of the
    # platform's OIDC token. That takes the same path, because sudo logs the values of the variables that it preserves.
    as_root_with_tokens() {
        if [ "$(id -u)" = 0 ] || [ -z "${RAP_ID_TOKEN:-}${RAP_ID_TOKEN_COMMAND:-}" ]; then
            printf '%s\n' "$token" | as_root_with_proxy "$@"
            return
        fi
        # shellcheck disable=SC2016
        printf '%s\n' "$(one_line "${RAP_ID_TOKEN:-}")" "$(one_line "${RAP_ID_TOKEN_COMMAND:-}")" "$token" |
            as_root_with_proxy sh -c 'read -r RAP_ID_TOKEN; read -r RAP_ID_TOKEN_COMMAND
                export RAP_ID_TOKEN RAP_ID_TOKEN_COMMAND; exec "$@"' sh "$@"
    }
    one_line() { printf %s "$1" | tr '\n' ' '; }
    clean_up() {
        [ -z "$work" ] || rm -rf "$work"
        [ -z "$unpacked" ] || as_root rm -rf "$unpacked"
    }
    # is_older A B
    is_older() { [ "$1" != "$2" ] && printf '%s\n' "$1" "$2" | sort -CV; }

    # --- What this host needs ---

    # Sets again, and ssh if `rap join` must apply options for personal accounts.
    check_options() {
        again=no ssh=
        while [ $# -gt 0 ]; do
            case ${1%%=*} in --accounts | --sudo | --groups | --uids) ssh=--ssh ;; esac
            case $1 in
            --again) again=yes ;;
            --name=* | --listen=* | --advertise=* | --role=* | --timeout=* | --https-fallback=* | --accounts=* | --sudo=* | --groups=* | --uids=*) ;;
            --name | --listen | --advertise | --role | --timeout | --https-fallback | --accounts | --sudo | --groups | --uids)
                [ $# -gt 1 ] || fail "$1 needs a value"
                shift
                ;;
            *) fail "the only options are --name, --listen, --advertise, --role, --timeout, --https-fallback, --again, --accounts, --sudo, --groups and --uids" ;;
            esac
            shift
        done
        [ -n "$token" ] || fail "RAP_TOKEN is not set. Paste the whole line that \`rap token create --publish-ssh\` printed."
    }

    # Sets arch.
    check_system() {
        [ "$(uname -s)" = Linux ] || fail "RAP servers need Linux, and this host runs $(uname -s)."
        case $(uname -m) in
        x86_64) arch=amd64 ;;
        aarch64 | arm64) arch=arm64 ;;
        *) fail "RAP needs an x86-64 or 64-bit ARM processor, and this host has $(uname -m)." ;;
        esac
        libc=$(getconf GNU_LIBC_VERSION 2>/dev/null) ||
            fail "RAP needs glibc, and this host has another C library, such as musl. Use the container image instead."
        ! is_older "${libc#glibc }" 2.34 ||
            fail "RAP needs glibc 2.34 or newer, and this host has $libc. Upgrade the system, or use the container image."
        [ "$(getconf LONG_BIT)" = 64 ] || fail "RAP needs a 64-bit system, and the programs of this host are 32-bit."
        [ -d /run/systemd/system ] ||
            fail "systemd is not running on this host. Unpack the .tar.gz archive, and run \`rap join\` and \`rap agent run\` from it."
        has sshd || fail "this host has no OpenSSH server. Install the package openssh-server, and run the line again."
        require base64 curl sha256sum
        [ "$(id -u)" = 0 ] || has sudo || fail "sudo is missing. Run the line as root."
        as_root true || fail "sudo failed. Run the line as root, or as a user who may use sudo."
    }

    # Sets is_member and in_this_cluster. It reads the node's certificate itself, because the data may have outlived the package.
    check_membership() {
        certificate=/var/lib/rap/member/node.crt
        is_member=no in_this_cluster=no
        as_root test -e "$certificate" || return 0
        is_member=yes
        if as_root sed -n '/^-----END/q;/^-----/!p' "$certificate" | base64 -d | LC_ALL=C grep -aqF "rap://$cluster_id/"; then
            in_this_cluster=yes
        elif [ "$again" = no ]; then
            say "this host is a member of another cluster, so nothing was changed. To leave that cluster, append --again" \
                "to the line. To join both clusters, run \`rap join TOKEN --instance NAME\`."
            exit 5
        fi
    }

    # --- Which package ---

    version_of() { "$1" version 2>/dev/null | sed -n 's/^rap \([^ ]*\).*/\1/p' | grep . || echo 0; }

    # Sets installed_by (deb, native, rpm, archive, source or none), installed_version, and is_complete (yes or no).
    inspect_installation() {
        installed_by=none installed_version=0 is_complete=yes
        # shellcheck disable=SC2016 # dpkg's own format
        state=$(dpkg-query -W -f='${db:Status-Status} ${Version}' rap 2>/dev/null) || state=
        case $state in
        '' | not-installed* | config-files*)
            if state=$(rpm -q --queryformat '%{VERSION}' rap 2>/dev/null); then
                installed_by=rpm installed_version=$state
            elif [ -e /usr/lib/rap/installed-files ]; then
                installed_by=archive installed_version=$(version_of /usr/bin/rap)
            elif systemctl cat rap.service >/dev/null 2>&1 && has rap; then
                installed_by=source installed_version=$(version_of rap)
            fi
            ;;
        *)
            installed_by=deb installed_version=${state#* }
            case $state in *+deb*) installed_by=native installed_version=${installed_version%+deb*} ;; esac
            [ "${state%% *}" = installed ] || is_complete=no
            ;;
        esac
        if [ "$installed_by" = none ] || [ -e /usr/lib/rap/installing ] || ! has rap || ! getent passwd rap >/dev/null; then
            is_complete=no
        fi
    }

    # Sets sha256, version and file to the package for the first of the given systems that has one.
    find_package() {
        for wanted in "$@"; do
            # shellcheck disable=SC2046 # the fields contain no spaces or wildcards
            set -- $(printf '%s\n' "$packages" | grep "^$wanted ")
            if [ $# = 4 ]; then
                sha256=$2 version=$3 file=$4
                return 0
            fi
        done
        return 1
    }

    # An existing installation keeps its kind of package.
    choose_package() {
        # shellcheck source=/dev/null
        native=$(. /etc/os-release 2>/dev/null && printf '%s%s' "${ID:-}" "${VERSION_ID:-}") || native=unknown
        case $installed_by in
        native) find_package "$native-$arch.deb" ;;
        deb) find_package "linux-$arch.deb" ;;
        rpm) find_package "linux-$arch.rpm" ;;
        archive) find_package "linux-$arch" ;;
        source) false ;;
        none)
            if has apt-get && has dpkg; then
                find_package "linux-$arch.deb" "$native-$arch.deb" "linux-$arch"
            elif rpm -q rpm >/dev/null 2>&1; then
                find_package "linux-$arch.rpm" "linux-$arch"
            else
                find_package "linux-$arch"
            fi
            ;;
        esac
    }

    # --- Downloading ---

    # With -q, curl ignores ~/.curlrc, whose options can change the content of the file.
    fetch() {
        status=0
        curl -q -fsS --connect-timeout 20 --speed-limit 1024 --speed-time 60 --max-filesize 256M -o "$work/$file" "$@" || status=$?
        [ "$status" != 23 ] || fail "cannot write to ${work%/*}. Free some space there, or set TMPDIR to another directory."
        return "$status"
    }

    # Prints the value for curl's --noproxy. The proxy is used only if the authority cannot be reached directly.
    # Any response counts, also the 503 of a busy authority.
    choose_route() {
        if ! has_proxy || curl -q -s --max-time 10 --insecure --pinnedpubkey "$pin" --connect-to "::$authority" \
            --noproxy node.rap -o /dev/null https://node.rap/install.sh; then
            echo node.rap
        fi
    }

    download() {
        work=$(mktemp -d) || fail "cannot create a temporary directory. Set TMPDIR to a writable directory."
        chmod 755 "$work" # apt reads the package as the user _apt
        path=$(printf '%s' "$file" | sed 's/+/%2B/g')
        say "downloading $file"
        if [ -z "$mirror" ] || ! fetch --retry 2 --retry-max-time 120 --location --proto-redir =http,https --globoff "${mirror%/}/$path"; then
            [ -z "$mirror" ] || say "the mirror $mirror failed, trying the authority"
            # A busy authority answers 503, after which curl tries again.
            fetch --retry 100 --retry-delay 3 --retry-max-time 600 --insecure --pinnedpubkey "$pin" \
                --connect-to "::$authority" --noproxy "$(choose_route)" "https://node.rap/install/$path" ||
                fail "cannot download $file from $authority. Nothing was installed."
        fi
        actual=$(sha256sum <"$work/$file")
        [ "${actual%% *}" = "$sha256" ] ||
            fail "$file has the SHA-256 hash ${actual%% *}, but the authority expects $sha256. Nothing was installed."
        chmod 644 "$work/$file"
    }

    # --- Installing ---

    apt_get() {
        as_root_with_proxy env DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=300 \
            -o Dpkg::Options::=--force-confold "$@" </dev/null
    }

    install_deb() {
        if [ "$installed_by" != none ] || [ -n "$(ls /var/lib/dpkg/updates 2>/dev/null)" ]; then
            # apt refuses to work after an interrupted dpkg. If this fails, apt waits for the lock or reports the cause.
            as_root env DEBIAN_FRONTEND=noninteractive dpkg --force-confold --configure --pending </dev/null || true
        fi
        set -- install --reinstall --no-install-recommends "$work/$file"
        # A new host may need package lists to find the dependencies.
        apt-get -q --simulate "$@" >/dev/null 2>&1 || apt_get update ||
            say "cannot update the package lists; trying the installation anyway"
        apt_get "$@" || fail "apt-get could not install $file. Fix the cause, and run the line again."
    }

    install_rpm() {
        as_root rpm --upgrade --replacepkgs "$work/$file" </dev/null ||
            fail "rpm could not install $file. Fix the cause, and run the line again."
    }

    install_archive() {
        as_root "$unpacked/install" </dev/null || fail "the archive's installer failed. Fix the cause, and run the line again."
    }

    unpack_archive() {
        require tar gzip
        # Hardened hosts mount /tmp and /var/tmp with noexec.
        unpacked=$(as_root mktemp -d /usr/lib/rap-install.XXXXXX) || fail "cannot write to /usr/lib."
        as_root chmod 755 "$unpacked"
        as_root tar -xzf "$work/$file" -C "$unpacked" --strip-components=1 --no-same-owner --same-permissions ||
            fail "cannot unpack $file."
    }

    # The signer of a release may choose any version name, so this reads the version from the package. Sets version and kind.
    inspect_download() {
        case $file in
        *.deb) kind=deb version=$(dpkg-deb --field "$work/$file" Version) ;;
        *.rpm) kind=rpm version=$(rpm -qp --queryformat '%{VERSION}' "$work/$file") ;;
        *)
            unpack_archive
            kind=archive version=$(version_of "$unpacked/bin/rap")
            ;;
        esac
        version=${version%+deb*}
    }

    is_current() { [ "$is_complete" = yes ] && ! is_older "$installed_version" "$version"; }

    # shellcheck disable=SC2016 # dpkg's own format
    is_held() { [ "$(dpkg-query -W -f='${db:Status-Want}' rap 2>/dev/null)" = hold ]; }

    install_if_needed() {
        inspect_installation
        version=0
        if [ "$is_complete" = yes ] && [ "$is_member" = yes ]; then
            : # A member is upgraded by its own cluster, which may not be this one.
        elif [ "$is_complete" = yes ] && is_held; then
            say "the package rap is on hold, so it is not upgraded"
        elif ! choose_package && [ "$is_complete" = no ]; then
            # shellcheck disable=SC2046 # one word per system
            fail "the authority has no package for this host ($native, $arch), only for:" \
                $(printf '%s\n' "$packages" | cut -d ' ' -f 1)
        fi
        if ! is_current; then
            as_root test -w /usr/lib || fail "/usr is read-only. Make it writable, or use the container image."
            download
            inspect_download
        fi
        if is_current; then
            say "keeping the installed RAP $installed_version"
        elif is_older "$version" "$installed_version"; then
            fail "RAP $installed_version is partly installed, and the authority offers only $version. Complete that installation first."
        else
            case $kind in
            deb) install_deb ;;
            rpm) install_rpm ;;
            archive) install_archive ;;
            esac
        fi
    }

    # --- Joining ---

    join_cluster() {
        [ "$in_this_cluster" = no ] || set -- "$@" --if-needed
        status=0
        as_root_with_tokens "$rap" join --token-file - "$@" || status=$?
        if [ "$status" != 0 ]; then
            say "RAP is installed, but \`rap join\` failed. Fix the cause, and run the line again. You can append options to it."
            exit "$status"
        fi
    }

    check_options "$@"
    check_system
    trap clean_up EXIT
    trap 'exit 130' HUP INT TERM
    check_membership
    install_if_needed
    # The PATH of sudo may lack the program's directory.
    rap=$(command -v /usr/bin/rap || command -v rap) || fail "the installation has no program rap."
    join_cluster "$@" ${ssh:+"$ssh"}
    as_root "$rap" ssh-server on </dev/null ||
        fail "this host has joined the cluster, but keyless SSH is off. Fix the cause, and run the line again."
    systemctl --quiet is-active ssh.service sshd.service ssh.socket sshd.socket ||
        say "the SSH service is not running, so users cannot log in until you start it"
    say "this host is a member of the cluster, and keyless SSH is on"
}
