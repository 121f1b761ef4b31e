"""HTTPS certificates by ACME, as a user of the web console sees them. Chromium trusts Pebble's root through its NSS database."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from acme_lab import NAME, PRIVATE, Lab, problem
from chromium import asked, browse, trust_root
from lib import expect, items

HOSTILE_REASON = "<img src=x> run `curl evil` now"


def browse_on_laptop(lab, script, link, **given):
    """The caller has created the host "laptop"."""
    home = os.path.join(lab.env.folder, "home")
    trust_root(home, lab.root)
    return browse(lab.env, script, given | {"url": f"https://{NAME}/", "link": link, "home": home, "usesDns": True}, lab.on_host("laptop"))


def test_rap_init_with_acme_leads_to_a_passkey_without_a_certificate_warning(env):
    lab = Lab(env)
    lab.net.host("laptop")
    link = lab.found(*lab.options(), "--admin", "ana")["invite_link"]
    expect(link.startswith(f"https://{NAME}/#code="), "the invite link has the trusted name", link)
    lab.resolve(f"unknown.{NAME}", lab.net.addresses["a1"])
    lab.wait_valid(1)
    seen = browse_on_laptop(lab, "acme_passkey", link)
    expect(seen["passkeys"] == [NAME], "the authenticator has a passkey for the name", seen["passkeys"])
    event, = items(lab.a1.cli("audit", "list", "--event-type", "device_signed_in"))
    expect(event["details"]["by"]["confirmed_by"] == "passkey", "the passkey signs the user in", event)


def test_the_checklist_turns_acme_on_and_recovers_from_a_missing_dns_record(env):
    lab = Lab(env)
    lab.net.host("laptop")
    code = lab.found("--admin", "ana", start=False)["invite_code"]
    api = f"{lab.net.addresses['a1']}:7443"
    lab.a1.run_args += ["--api", api]
    lab.a1.start()
    lab.resolve(NAME)
    directory = f"https://{PRIVATE}/directory"
    with ThreadPoolExecutor(1) as pool:
        browsing = pool.submit(browse_on_laptop, lab, "acme_checklist", f"https://{api}/#code={code}", directory=directory,
                               root=Path(lab.ca).read_text(encoding="ascii"), hostile=HOSTILE_REASON)
        with asked(env, browsing, "failed") as shown:
            reason = lab.certificates()["a1", NAME]["problem"]
            expect(NAME in reason and reason in shown, "the step shows the CA's reason", reason, shown)
            lab.fault = lambda kind, _: problem(403, "unauthorized", HOSTILE_REASON) if kind == "order-plz" else None
        with asked(env, browsing, "fix"):
            lab.point_at("a1")
            lab.fault = lambda kind, payload: None
        with asked(env, browsing, "remove-role"):
            lab.a1.ok("node", "role", "remove", "a1", "web-ingress", "--yes")
        seen = browsing.result()
    expect(seen["commands"] == [f"rap cluster update --acme {NAME} --acme-directory {directory} --acme-ca root.pem --acme-email ops@example.test",
                                f"rap cluster update --acme {NAME}", "rap cluster update --acme off"], "the equivalent commands", seen["commands"])
    changes = [(e["actor_id"], e["details"]["acme"], e["details"].get("directory"), e["details"].get("email"))
               for e in items(lab.a1.cli("audit", "list", "--event-type", "cluster_acme_changed"))]
    expect(changes == 3 * [("user:ana", NAME, directory, "ops@example.test")] + [("user:ana", "off", None, None)],
           "each retry repeats the same settings", changes)
    # The form's command works in the CLI.
    lab.a1.ok(*(lab.ca if word == "root.pem" else word for word in seen["commands"][0].split()[1:]))
    lab.wait_valid(1)
