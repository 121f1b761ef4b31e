"""The newest OpenSSH, as an alternative to the system's server and client."""

import os
import shlex

from lib import CHECKOUT, NotRun

NEWEST = os.path.join(CHECKOUT, "build-openssh")
# This sshd confines itself to /var/empty, which Debian does not have.
PRIVATE_VAR = "mount -t tmpfs -o mode=755 tmpfs /var && mkdir /var/empty"


def use_newest(env):
    """Applies to the servers that the test starts later, and to its clients."""
    if not os.path.exists(f"{NEWEST}/bin/sshd"):
        raise NotRun("the newest OpenSSH is not installed: run ./dev deps test")
    if env.openssh:
        return
    env.openssh, path = NEWEST, os.environ["PATH"]
    os.mkdir(clients := f"{env.folder}/openssh")
    for name in ("ssh", "scp", "sftp", "ssh-keygen"):
        os.symlink(f"{NEWEST}/bin/{name}", f"{clients}/{name}")
    os.environ["PATH"] = f"{clients}:{path}"
    env.at_end.append(lambda: os.environ.update(PATH=path))


def key_exchanges(env):
    """The value of sshd's KexAlgorithms. OpenSSH's first choice takes most of the CPU time of a login, so the short forms
    of tests avoid it. Benchmarks measure OpenSSH with its defaults."""
    is_short_test = env.in_worker and not env.long and not env.openssh
    return "curve25519-sha256" if is_short_test else "+curve25519-sha256"


def sshd_command(env):
    if not env.openssh:
        return ["/usr/sbin/sshd"]
    private = ["unshare", "--mount", "sh", "-c", f'{PRIVATE_VAR} && exec "$@"', "-"] if os.geteuid() == 0 else []
    return [*private, f"{env.openssh}/bin/sshd"]


def replace_system_programs(env):
    """Shell commands for a mount namespace with its own /mnt. The programs find their libraries relative to their real path."""
    if not env.openssh:
        return ""
    return f"""{PRIVATE_VAR}
mkdir /mnt/openssh
mount --bind {shlex.quote(env.openssh)} /mnt/openssh
for pair in bin/sshd:/usr/sbin/sshd libexec/sftp-server:/usr/lib/openssh/sftp-server; do
    wrapper=/mnt/${{pair##*/}}
    printf '#!/bin/sh\\nexec /mnt/openssh/%s "$@"\\n' "${{pair%:*}}" >"$wrapper"
    chmod 755 "$wrapper"
    mount --bind "$wrapper" "${{pair#*:}}"
done
"""
