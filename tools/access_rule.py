"""Finds C code other than the evaluator that decides access from grants.

The check reads text, so it catches an accidental second implementation and not a disguised one.
docs/internals/design/access.md#0175 has the reasons."""

import re
from collections.abc import Iterator

ADVICE = "only access_decide in grants/evaluate.c decides access"
NOUNS = "src/authority/nouns/"


def in_nouns(*paths: str) -> tuple[str, ...]:
    """Each result is a prefix of the paths that it selects."""
    return tuple(NOUNS + path for path in paths)


FROZEN = "src/authority/replay/level_30/"
SEARCHERS = in_nouns("access/grants/coverage.h", "access/grants/candidates.c", "access/grants/listing.c",
                     "access/grants/grant_excess.c")

CODE_RULES = [  # pattern, the files that may contain it
    # The search for the grants that cover a resource.
    (r"\bFSM_(GRANT_(COVERS|MAY_COVER|OF_SUBJECT)|GRANTS_OF|SUBJECTS_OF)\w*", SEARCHERS),
    (r"\bGLOB (\w+\.)?pattern\b|\bglob\(\w+\.pattern\b", SEARCHERS),
    (r"\bcandidates_(read|load)_\w+", SEARCHERS + in_nouns("access/grants/candidates_impl.h")),
    # Coverage alone gives no access. These files make lists from it.
    (r"\bCOVERAGE_[A-Z_]+\b", SEARCHERS + in_nouns(
        "access/confirmation_find.c", "access/explain/explain_near_misses.c", "access/web_identity.c",
        "access/grants/grant_bypass.c", "access/grants/grant_protocols.c", "access/resource_credential.c",
        "identity/wireguard/wireguard_find.c", "network/vpn_join.c",
        "node_config/cut_vpn.c", "node_config/cut_wireguard.c", "policy/access_changes.c")),
    # A schedule at a time.
    (r"\bgrant_hours(_joined)?\s*\(", in_nouns("access/grants/evaluate.c", "access/grants/grant_schedule.c") + (
        "src/wire/grant_hours.", "src/agent/access/lease_grants.c")),
    # The terms of a loaded grant. Other code reads the decision, and the grant's part in it.
    (r"\bstruct access_grant\b|\bfacts(\.|->)grants\b|->grant->(?!(id|subject_id|reviewers_team_id)\b)\w+",
     SEARCHERS + in_nouns(
         "access/grants/candidates", "access/grants/evaluate.", "access/grants/grant_access.c", "access/grants/summary.c",
         "access/explain/", "access/lease_offer.c", "access/lease_terms.c", "access/requests/access_request_eligible.c",
         "access/requests/request_coverage.c", "access/requests/request_terms.c", "identity/user_resources.c")),
]

# They store, measure or display terms.
TERM_COPIERS = ("src/authority/state/tenant_view.c",) + in_nouns(
    "access/explain/explain.c", "access/grants/candidates", "access/grants/grant.c", "access/grants/grant_find.c",
    "access/grants/grant_rules.c",
    "access/grants/grant_schedule.c", "access/grants/grant_set.c", "access/lease_room.c",
    "access/requests/access_request_review.c", "access/requests/request_coverage.c", "access/workspace.c",
    "access/grants/grant_protocols.c", "access/grants/grant_roles.c",
    "access/resource_probe.c", "identity/panel.c", "policy/access.c", "policy/export.c")
EXEMPT_SQL = {NOUNS + path: text for path, text in {  # file -> texts in the statements that are not checked
    "access/confirmation.c": "g.confirm_ms|g.role_terms",  # stores and ends confirmations
    "access/confirmation.h": "g.confirm_ms",  # the end of a window
    "access/confirmation_find.c": "g.confirm_ms",  # lists what a user can confirm
    "access/grants/candidates.c": "g.approval AND r.id",  # finds the grants that require approval
    "access/grants/coverage.h": "",  # lists that give no access
    "access/grants/grant.c": "expires_at <= ?",  # deletes expired grants
    "access/grants/grant_find.c": "AS ssh_only",  # labels options of an earlier level
    "access/grants/grant.h": "g.max_session_ms",  # formats the session limit
    "access/grants/grant_bypass.c": "",  # finds the pairs of grants about which the evaluator is asked for a warning
    "access/grants/grant_roles.h": "g.role_terms",  # labels a grant of an earlier level
    "access/grants/grant_set.c": "AS lacks_login_none",  # limits the edits of an organization administrator
    "access/grants/grant_unique.c": "",  # refuses a duplicate
    "access/resource_credential.c": "g.role_terms",  # refuses or reports an option that needs a credential
    "access/resource_probe.c": "DISTINCT ssh_logins",  # lists the accounts that a health check looks up
    "access/session_context.c": "g.approval",  # names the approver of a session
}.items()}

STRING = re.compile(r'"(?:\\.|[^"\\\n])*"(?:[\s\\]*"(?:\\.|[^"\\\n])*")*')  # with the literals that continue it
GRANT_TERMS = "approval|hours|ssh_logins|db_roles|kube_groups|max_session_ms|clipboard|access_rules"
SHARED_TERMS = "expires_at|record|wireguard"  # Other tables have these columns too.


def term_pattern(sql: str, file_reads_grants: bool) -> str:
    """Matches the columns of a grant's terms in this piece of SQL."""
    aliases = "|".join(["g", "access_grants", *re.findall(r"\baccess_grants (?:AS )?([a-z]\w*)", sql)])
    only_grants = re.findall(r"\b(?:FROM|JOIN|UPDATE) (\w+)", sql) == ["access_grants"]
    terms = [rf"(?:{aliases})\.(?:{GRANT_TERMS}|{SHARED_TERMS})"]
    terms += [rf"(?:\w+\.)?(?:{GRANT_TERMS})"] * file_reads_grants + [f"(?:{SHARED_TERMS})"] * only_grants
    return rf"\b(?:{'|'.join(terms)})\b"


def check_sql(path: str, sql: str, file_reads_grants: bool) -> re.Match[str] | None:
    term = term_pattern(sql, file_reads_grants)
    patterns = [rf"(?:\b(?:WHERE|AND|OR|NOT|WHEN|ON|HAVING)|\b(?:iif|min|max)\()(?:[ (]|coalesce|ifnull)*{term}",
                rf"\bORDER BY\b[^;)]*?{term}",
                rf"(?<!SET )(?<!, ){term} ?(?:[<>=]|!=|IS\b|IN\b)",
                # The grants of one subject for one resource.
                r"\baccess_grants\b(?=.*subject_id (?:=|IN))(?=.*resource_id (?:=|IN))"]
    if not path.startswith(TERM_COPIERS):
        patterns += [rf'"{term}"', rf"\bSELECT\b[^;]*?{term}", rf"(?=\w+\.){term}"]
    return re.search("|".join(patterns), sql)


def check(path: str, code: str) -> Iterator[tuple[int, str]]:
    """Yields the position and the text of each problem. The code has no comments."""
    if path.startswith(FROZEN):
        return
    for pattern, allowed in CODE_RULES:
        if not re.search(pattern.replace(r"\b", ""), code):  # Without word boundaries, the search is much faster.
            continue
        for match in re.finditer(pattern, code) if not path.startswith(allowed) else ():
            yield match.start(), f"{match.group()}: {ADVICE}"
    if not path.startswith("src/authority/"):
        return
    file_reads_grants = re.search(r"\b(access_grants|COVERAGE_[A-Z_]+)\b", code) is not None
    for literal in STRING.finditer(code):
        sql = re.sub(r""" " [\s\\]* " | '[^']*' """, "", literal.group(), flags=re.X)
        exempt = path in EXEMPT_SQL and any(text in sql for text in EXEMPT_SQL[path].split("|"))
        found = (file_reads_grants or "g." in sql) and not exempt and check_sql(path, sql, file_reads_grants)
        if found:
            yield literal.start(), f"{found.group()[-40:]}: {ADVICE}"
