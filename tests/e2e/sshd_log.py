"""Compares the audit log's SSH logins with sshd's own log."""

import re

from lib import expect, items, parse_json, wait_until


class LoginJournal:
    """The host's sshd needs `LogLevel VERBOSE`, and only one session may be open at a time."""

    def __init__(self, host, admin):
        self.host, self.admin = host, admin

    def connections(self):
        """The part of sshd's log that belongs to each connection, oldest first."""
        log = self.host.log()
        return ["\n".join(line for line in log.splitlines() if f" {address} " in line)
                for address in re.findall(r"Connection from (127\.\S+) port", log)]

    def sessions(self):
        """The login events of each session that has closed, oldest first."""
        events = sorted(items(self.admin.cli("audit", "list", "--resource", "*", "--limit", "500")), key=lambda e: e["seq"])
        return [[{"event": e["event_type"], **(parse_json(e["details"]) if isinstance(e["details"], str) else e["details"])} for e in events
                 if e["subject_id"] == session and e["event_type"].startswith(("ssh_login_", "ssh_keyless_"))]
                for session in sorted(e["subject_id"] for e in events if e["event_type"] == "access_closed")]

    def compare(self):
        """Fails if an event contradicts sshd. Returns for each connection whether sshd accepted it, and its events."""
        connections = self.connections()
        wait_until(lambda: len(self.sessions()) == len(connections), "every session to close")
        results = []
        for log, events in zip(connections, self.sessions()):
            accepted = re.search(r"Accepted \S+ for (\S+) from .*", log)
            for e in events:
                succeeded = e["event"] == "ssh_login_allowed" or e.get("reason") == "other_credential"
                expect(succeeded == bool(accepted) or e.get("reason") == "unconfirmed", "the audit log agrees with sshd", e, log)
                expect(not accepted or (e["account"] == accepted[1] and e.get("key_fingerprint", "") in accepted[0]),
                       "the account and the key are those that sshd accepted", e, log)
            results.append((bool(accepted), events))
        return results
