/* Access requests: a user asks for temporary access under a grant that requires approval, and an approver decides. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(access, COL("ID", "id", ID) COL("USER", "login", TEXT) COL("RESOURCE", "resource_name", TEXT)
       COL("ACCOUNT", "account", TEXT, "The Unix accounts, Kubernetes groups or database roles, separated by commas; null if there are none")
       COL("DURATION", "duration", TEXT, "duration_ms as text, such as 90m")
       COL("REASON", "reason", TEXT, "The requester's reason; null if a connection attempt created the request")
       COL("STATUS", "status", STATE, "pending, approved, denied, cancelled, expired or revoked")
       WIDE("REVIEWERS", "reviewers", TEXT, "The teams that review the request, separated by commas; null if only administrators do")
       WIDE("REQUESTED", "created_at", TIME)
       WIDE("EXPIRES", "expires_at", TIME, "The end of a pending request, or of the approved access")
       WIDE("APPROVED BY", "approved_by", TEXT) WIDE("ENDED BY", "ended_by", TEXT)
       WIDE("END REASON", "end_reason", TEXT, "The reason that ended_by gave, or the cause if no user ended the request")
       KEYS(TEXT, "organization_id resource_id grant_id") KEYS(NUMBER, "duration_ms") KEYS(TIME, "approved_at ended_at")
       KEYS(TEXT, "lease_id", "If a connection attempt created the request, the only lease that an approval activates")
       KEYS(TEXT, "relation",
            "The caller's relation to the request: requester, reviewer, administrator, organization_admin or auditor")
       KEYS(TEXT, "protocol", "In access.list and access.show, the resource's current protocol"))

ANSWER(eligible, COL("RESOURCE", "resource_name", TEXT) COL("PROTOCOL", "protocol", TEXT)
       COL("ACCOUNTS", "accounts", TEXT, "The Unix accounts, Kubernetes groups or database roles that can be requested, separated by commas")
       COL("MAX DURATION", "max_duration", TEXT) COL("REVIEWERS", "reviewers", TEXT) COL("SCHEDULE", "hours", TEXT)
       KEYS(TEXT, "organization_id resource_id grant_id") KEYS(NUMBER, "max_duration_ms"))

ANSWER(explanation, KEYS(TEXT, "verdict", "allow, request or deny")
       KEYS(TEXT, "reason",
            "granted, no_grant, no_account, user_disabled, or the state of the first grant, such as outside_hours")
       KEYS(TEXT, "detail", "The reason as a sentence")
       KEYS(TEXT, "resource_verdict", "The verdict for a connection to the resource, whatever the account")
       KEYS(TEXT, "login resource account")
       KEYS(TEXT, "unix_account", "Only with a name such as +me: the personal account that the user has or would get")
       KEYS(NUMBER, "unix_uid", "The UID of that account, once it is assigned")
       KEYS(TEXT, "resource_id", "null if a user without a role has no grant for the resource, or it does not exist")
       KEYS(TEXT, "accounts", "The Unix accounts, Kubernetes groups or database roles that need no request, separated by commas")
       KEYS(TIME, "at", "The time to which the answer applies")
       KEYS(TIME, "until", "With allow, the access lasts at least until this time; null if it has no end")
       KEYS(DOCS, "grants",
            "Up to 100 grants that cover the resource, the decisive one first: id, name, state, detail, source, "
            "source_name, selected_by, accounts, access_rules, hours, expires_at, max_session, record, clipboard, "
            "wireguard, reviewers, devices and, with that term, confirm_ms")
       KEYS(DOCS, "confirmations",
            "Only with --confirm: up to 16 grants that a confirmation opens, each with grant_id, accounts, confirm_ms and, "
            "while its window is open, confirmed_until")
       KEYS(TEXT, "confirm_device_id confirm_node_id", "With confirmations for your own access: the arguments of access.confirm")
       KEYS(NUMBER, "grant_count", "The number of all grants that cover the resource")
       KEYS(DOCS, "near_misses",
            "With a cluster-wide role, the grants that would cover the resource after a change: reason (not_in_team, "
            "not_in_provider_group, label_mismatch, not_covered or grant_expired), detail, team, labels and accounts")
       KEYS(DOCS, "obstacles",
            "The known problems that can refuse an allowed connection: reason, detail, node and command")
       KEYS(TEXT, "connection",
            "Whether a connection works apart from the grants: works, fails, partial if some accounts or uses fail, or "
            "not_checked")
       KEYS(DOCS, "checks",
            "The steps of a connection, as the serving node has tried them: step (target, keyless_ssh, account, secret "
            "or login), result (passed, failed, warning or not_checked), reason, account, detail, fix, node, "
            "node_command and credential_file. A step that fails is also an obstacle")
       KEYS(DOC, "last_refusal",
            "The user's last refused connection to the resource, unless a later one succeeded: at, reason, detail, "
            "account, and outdated, which is true if the grants or the resource have changed since then")
       KEYS(DOCS, "devices",
            "The user's devices that have another verdict or no keyless SSH: name, verdict, reason, detail and accounts")
       KEYS(DOCS, "commands",
            "The commands that change the verdict, in order: command, run_by (user, approver or administrator), "
            "alternative, which is true if the command can replace the previous one, action (enable_user, "
            "request_access, approve_request, confirm_access, approve_device, extend_grant, create_grant or join_team), "
            "and object, which identifies the request, grant, node or team"))

CHANGE(access, request, ACCESS_REQUEST_CREATE, SELF, "POST", "/v1/access-requests", 201,
    "Request temporary access to a resource",
    .fields = {
        WORD("resource", "R", ""),
        NEED("reason", "TEXT", "Reason for the request, which the approver sees"),
        OPTION("login", "ACCOUNT", "Unix account for keyless SSH, Kubernetes group or database role (default: all of the grant)"),
        TIME("for", "T", "Duration of the access, counted from the approval (default: 1h)", .key = "for_ms")},
    .details = "You need a grant for the resource that requires approval: see `rap access eligible`. An approval applies "
        "to all of your devices.\n\n"
        "A repeated request creates nothing new while the first one is pending. With the same reason, it also creates "
        "nothing while the access lasts, or for an hour after a denial.",
    .done = "Requested access to {resource} for {answer.duration}.")

CALL(access, list, INDEX, READ, SELF, "GET", "/v1/access-requests", 200,
    "List your access requests and those that you can review",
    .fields = {
        PAGE,
        FILTER("status", "pending|approved|denied|cancelled|expired|revoked", "Show only the requests with this status"),
        FILTER("resource", "R", "Show only the requests for this resource"),
        FILTER("relation", "requester|approver", "Show only your own requests, or only those that you can decide")},
    .details = "The newest request is first. Ended requests are listed for 30 days. A user with a cluster-wide role sees "
        "all requests.",
    .many = true, .empty = "No access requests found.")

CALL(access, show, INDEX, READ, SELF, "GET", "/v1/access-requests/{id}", 200, "Show an access request",
    .fields = {ID("ID")})

CALL(access, eligible, INDEX, READ, SELF, "GET", "/v1/requestable-access", 200,
    "List the resources and accounts that you can request",
    .fields = {PAGE, FILTER("resource", "R", "Show only this resource")},
    .many = true, .answer = "eligible", .empty = "None of your grants requires an access request.")

CALL(access, explain, INDEX, READ, SELF, "GET", "/v1/access-explanation", 200,
    "Explain why a user can or cannot use a resource",
    .fields = {
        FILTER("resource", NULL, "The resource; required without refused"),
        FILTER("user", NULL, "The user, or node:NAME (default: the caller, on the calling device)"),
        FILTER("account", NULL, "A Unix account for keyless SSH, a Kubernetes group or a database role"),
        FILTER("refused", NULL, "With true, explain the last refused connection of the user or of the resource; 404 if there is none"),
        FILTER("probe", NULL, "With false, the serving node tries nothing. With true, it also tries for a cluster administrator who is not allowed"),
        FILTER("node", NULL, "For your own access: the ID of the node at which the device enters (default: its usual one)"),
        FILTER("at", "TIME", "Evaluate the current grants at this time, such as 2027-03-31T20:00:00+02:00")},
    .details = "The verdict is allow, request or deny. The answer also lists each grant that covers the resource, known "
        "problems of the serving node, the last refused connection, the user's devices that get another verdict, and the "
        "command that would change the verdict. The exit code is 0 for every verdict.\n\n"
        "If the access is allowed now, the serving node connects to the target, looks up the Unix accounts, and logs in "
        "with the resource's credential.\n\n"
        "Without a user, the answer is for you on this device. Administrators and auditors can name any user, or "
        "node:NAME for root on a node. An organization administrator can name the users of the organization.",
    .answer = "explanation")

CHANGE(access, approve, ACCESS_REQUEST_APPROVE, SELF, "POST", "/v1/access-requests/{id}/approve", 200,
    "Approve an access request",
    .fields = {ID("ID"), TIME("for", "T", "Approve a shorter duration than was requested", .key = "for_ms"), REASON},
    .details = "The grant's reviewers and administrators can approve a request. The requester and service accounts "
        "cannot. On a terminal, the command shows the request and asks for confirmation.",
    .done = "Approved access request {id}: {answer.login} can use {answer.resource_name}[ as {answer.account}] for "
        "{answer.duration}.")

CHANGE(access, deny, ACCESS_REQUEST_END, SELF, "POST", "/v1/access-requests/{id}/deny", 200, "Deny an access request",
    .fields = {ID("ID"), OPTION("reason", "TEXT", "Reason for the denial, which the requester sees")},
    .done = "Denied access request {id} of {answer.login} for {answer.resource_name}.")

CHANGE(access, revoke, ACCESS_REQUEST_END, SELF, "POST", "/v1/access-requests/{id}/revoke", 200,
    "End approved access early and close its sessions",
    .fields = {ID("ID"), OPTION("reason", "TEXT", "Reason for the revocation, which the requester sees")},
    .done = "Revoked access request {id} of {answer.login} for {answer.resource_name}. Sessions that depend on it "
        "close " REVOCATION_TIME ".")

CHANGE(access, cancel, ACCESS_REQUEST_END, SELF, "POST", "/v1/access-requests/{id}/cancel", 200,
    "Withdraw your own access request, or give up its access early", .fields = {ID("ID"), REASON},
    .done = "Cancelled your access request {id} for {answer.resource_name}.")

ANSWER(confirmation, KEYS(TEXT, "device_id device_name entry_node_id") KEYS(TEXT, "entry_node_name", "The name of the node, or browser")
       KEYS(TIME, "until", "The earliest end of these grants' windows"))

CHANGE(access, confirm, ACCESS_CONFIRM, SELF, "POST", "/v1/access-confirmations", 200,
    "Open the windows of grants that require a confirmation, for one of your devices",
    .fields = {
        OPTION("device_id", NULL, "The device that will connect (default: the signing device)"),
        NEED("entry_node_id", NULL, "The node through which that device connects, or the cluster's ID for a browser"),
        NEED("grants", NULL, "The IDs of 1 to 64 of your grants", .type = METHOD_STRS)},
    .bare = true, .answer = "confirmation")

ANSWER(confirmations,
       KEYS(DOCS, "grants",
            "Up to 1,000 of the caller's grants that require a confirmation: id, name, target, accounts, db_roles, "
            "kube_groups, confirm_ms, resource_count, and resources, which has up to 20 names")
       KEYS(DOCS, "devices", "The caller's devices: id, name, copied_at, entry_node_id, and entry_node_name, which is null for a browser")
       KEYS(TEXT, "console_address", "The HOST:PORT at which an authority serves the web console; empty if none does")
       KEYS(DOCS, "windows", "The open windows: device_id, entry_node_id, grant_id, confirmed_at and ends_at"))

CALL(access, confirmations, INDEX, READ, SELF, "GET", "/v1/access-confirmations", 200,
    "List your grants that require a confirmation, your devices and their open windows",
    .bare = true, .answer = "confirmations")

EVENTS("access_confirmed", "access_request_approved", "access_request_cancelled", "access_request_created", "access_request_denied",
       "access_request_expired", "access_request_revoked")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_ACCESS_H)
#define RAP_WIRE_NOUN_ACCESS_H

#include "wire/limits.h"
#include "wire/msg.h"

#define ACCESS_REQUESTS_PENDING_MAX 5 /* of one user, without those that a connection attempt created */
#define ACCESS_REQUEST_TEAMS_MAX 16 /* that review one request */
#define ACCESS_REQUESTS_KEPT 10000
#define ACCESS_REQUEST_KEPT_MS (30LL * 86400 * 1000)
#define ACCESS_REQUEST_PENDING_MS (8LL * 3600 * 1000)
#define ACCESS_REQUEST_DEFAULT_MS (3600LL * 1000)
#define ACCESS_REQUEST_DENIAL_MS (3600LL * 1000) /* A retry within this time gets the denial again. */

/* These commands carry names and id suffixes as the user typed them. The handlers resolve them among the objects that the user
 * may see, so a refusal discloses no other object. */
#define ACCESS_REQUEST_CREATE_FIELDS(X, T)                  \
    X(T, 1, ID, access_request_id, 0, MSG_REQUIRED)         \
    X(T, 2, STR, resource, RESOURCE_TEXT_MAX, MSG_REQUIRED) \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)               \
    X(T, 4, STR, account, SSH_LOGIN_MAX_BYTES, 0)           \
    X(T, 5, I64, duration_ms, 0, 0) /* 0: the default */
MSG_DECLARE(access_request_create, ACCESS_REQUEST_CREATE_FIELDS)

#define ACCESS_REQUEST_APPROVE_FIELDS(X, T)                \
    X(T, 1, STR, request, 64, MSG_REQUIRED)                \
    X(T, 2, I64, duration_ms, 0, 0) /* 0: as requested */  \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(access_request_approve, ACCESS_REQUEST_APPROVE_FIELDS)

#define ACCESS_REQUEST_END_FIELDS(X, T)                                     \
    X(T, 1, STR, request, 64, MSG_REQUIRED)                                 \
    X(T, 2, STR, status, 16, MSG_REQUIRED) /* denied, revoked, cancelled */ \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(access_request_end, ACCESS_REQUEST_END_FIELDS)

#define ACCESS_CONFIRM_GRANTS_MAX 64
#define ACCESS_CONFIRMATIONS_MAX 1024 /* of one device */
/* The longest window, and then the longest session. */
#define ACCESS_CONFIRMATION_KEPT_MS (86400LL * 1000 + LEASE_LIFE_MAX_MS)

#define ACCESS_CONFIRM_FIELDS(X, T)                                     \
    X(T, 1, STR, device_id, 64, 0) /* empty: the signing device */      \
    X(T, 2, STR, entry_node_id, 64, 0)                                  \
    X(T, 3, LIST, grants, ACCESS_CONFIRM_GRANTS_MAX, 0) /* of str: ids */
MSG_DECLARE(access_confirm, ACCESS_CONFIRM_FIELDS)

#endif
