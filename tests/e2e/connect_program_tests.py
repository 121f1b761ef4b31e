"""`rap connect RESOURCE -- PROGRAM` keeps the program's own settings from sending it to another server."""

import pathlib
import re

from lib import OK, expect
from services import Echo, Person, offer


def test_a_program_reaches_no_other_server_than_a_resource_without_a_credential(env):
    a1 = env.cluster(authorities=1, nodes=0).a1
    target = Echo(env).target
    for protocol in ("mysql", "tcp", "kubernetes"):
        offer(a1, protocol, a1, target, protocol)
    ana = Person(env, "ana", a1).log_in(a1, "mysql", "tcp", "kubernetes")

    def run(resource, name, *args):
        """The program prints its arguments."""
        (program := pathlib.Path(ana.home, name)).write_text('#!/bin/sh\necho "$@"\n')
        program.chmod(0o755)
        return ana.rap("connect", resource, "--", str(program), *args)
    for resource in ("mysql", "tcp"):
        r = run(resource, "mysqldump", "--defaults-file=own.cnf", "shop")
        expect(re.fullmatch(r"--defaults-file=own.cnf --protocol=tcp --host=127.0.0.1 --port=\d+ shop\n", r.out),
               "the program gets the address, and keeps its TLS settings", r)
    for name, option in (("kubectl", "--server"), ("helm", "--kube-apiserver")):
        r = run("kubernetes", name, "version")
        expect(r.rc != OK and not r.out and f"{option} https://{{host}}:{{port}}" in r.err, f"{name} does not run without the address", r)
        expect((r := run("kubernetes", name, option, "https://{host}:{port}")).rc == OK, "it runs with the address", r)
