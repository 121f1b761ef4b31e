#!/usr/bin/env bash
# Functions that read any suite of the Debian archive without root, and without a change to the system's apt sources or lists.
#
# The addresses come from this machine's apt sources, or from RAP_DEBIAN_MIRROR: an address that has debian/ and
# debian-security/ below it. apt verifies each index with Debian's keys.
readonly SKIP_STATUS=77
apt_options=(-o Acquire::Retries=3 -o Acquire::http::Timeout=20 -o Acquire::Languages=none -o "APT::Sandbox::User=$(id -un)")

# The address of a mirror may contain a password.
die() {
    sed -E 's|://[^/ ]+@|://|g' <<<"${0/#*packaging/packaging}: $2" >&2
    exit "$1"
}

# apt_source LABEL SUFFIX: prints the address of the apt source with that label. Before the first `apt-get update`, no source has
# a label, so the address and the suite must tell Debian's archive from a vendor's.
# shellcheck disable=SC2016 # apt's own format
apt_source() {
    {
        apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Component: main' "Label: $1"
        apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' 'Component: main' |
            awk -v suite="^(bookworm|trixie|stable|oldstable)$2\$" '$2 ~ suite && $1 ~ /debian/ { print $1 }'
    } | sed -n 1p
}

# Sets `main` and `security` to the addresses of the two archives.
find_archives() {
    if [[ -n ${RAP_DEBIAN_MIRROR:-} ]]; then
        main=${RAP_DEBIAN_MIRROR%/}/debian security=
    else
        main=$(apt_source Debian "") security=$(apt_source Debian-Security -security)
        [[ -n $main ]] || die $SKIP_STATUS "the apt sources have no Debian archive. Set RAP_DEBIAN_MIRROR to the address of a mirror."
    fi
    main=${main%/}
    security=${security:-$main-security}
    security=${security%/}
}

# Prints the main archive's address for programs other than apt. Debian's cloud images name a file that lists the addresses.
plain_mirror() {
    find_archives
    case $main in
    mirror+file:*) awk '/^[a-z]/ { print $1; exit }' "${main#*:}" ;;
    *) echo "$main" ;;
    esac
}

# private_apt FOLDER ARGUMENT...: runs apt-get with the lists of read_suite.
private_apt() {
    apt-get -y "${apt_options[@]}" -o APT::Default-Release= -o APT::Install-Recommends=false -o "Dir::State=$1" -o "Dir::Cache=$1" \
        -o "Dir::State::Lists=$1/lists" -o "Dir::State::status=$1/status" -o "Dir::Etc::SourceList=$1/sources.list" \
        -o Dir::Etc::Preferences=/dev/null -o "Dir::Etc::SourceParts=$1/empty" -o "Dir::Etc::PreferencesParts=$1/empty" "${@:2}"
}

# read_suite FOLDER deb|deb-src SUITE: downloads the lists of a suite and of its updates.
read_suite() {
    local entry="$2 [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]" suite=$3
    find_archives
    mkdir -p "$1"/{lists/partial,archives/partial,empty}
    : >"$1/status"
    {
        echo "$entry $main $suite main"
        [[ $suite == sid ]] || printf '%s\n' "$entry $main $suite-updates main" "$entry $security $suite-security main"
    } >"$1/sources.list"
    private_apt "$1" -qq update --error-on=any >&2 ||
        die $SKIP_STATUS "cannot read the suite $suite of $main. Check the network, or set RAP_DEBIAN_MIRROR to another mirror."
}
