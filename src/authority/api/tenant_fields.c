/* The fields of API answers that tenants receive. Every other field is null for them, so a new field stays hidden until it is
 * listed here. state/tenant_view.c decides which rows and values reach an answer in the first place. */
#include "authority/api/person.h"

#include "base/text.h"

/* Each name is between spaces. `answer` is the name of an ANSWER in wire/nouns/, or ANSWER.FIELD for the objects in a field. */
static const struct {
    const char *answer;
    const char *fields;
} listed[] = {
    {"organization", " id cluster_id name slug status test_telemetry created_at "},
    {"panel", /* verbatim */ " id name resources people grants sessions entries networks events "},
    {"panel.resources", " name protocol purpose pool self_service works open "},
    {"panel.people", " login status administers "},
    {"panel.grants", " name team resource_name expires_at hours approval record "},
    {"panel.sessions", " id login resource_name opened_at recorded "},
    {"panel.entries", " name kind title address works "},
    {"panel.networks", " name network network6 enabled works "},
    {"panel.events", " created_at event_type actor login resource_name "},
    {"intent", " id cluster_id name organization_id policy from to status qos_class service_class"
               " created_at updated_at "},
    {"pool", " id cluster_id name organization_id targets title created_at "},
    {"vpn", " id cluster_id name organization_id network network6 state desired_state dns_servers"
            " dns_domains dns_search created_at "},
    {"audit", " seq id cluster_id organization_id event_type actor_kind actor_id subject_type"
              " subject_id subject_name high_risk details created_at user target_user resource"
              " account account_claimed approved_by session_id recorded cause "},
    {"resource",
     " id cluster_id name organization_id protocol target_ref local_allowed purpose record"
     " legacy_rdp_allowed self_service egress_pool_id egress_pool_name"
     " check_interval_ms health status labels identity tls_verify sso_callbacks"
     " created_at updated_at "},
    {"user", " id cluster_id login status roles devices team_names resources factor created_at"
             " updated_at team_resources disabled_by state last_login_at "},
    {"device", " id cluster_id user_id login name public_key trust_state created_at expires_at"
               " revoked_at kind exit_name warnings "},
    {"wireguard_device",
     " id name login public_key state created_at expires_at gateway_id gateway_name endpoint "
     "gateway_public_key address dns mtu allowed_ips last_handshake_at last_endpoint "
     "address6 exit_name exit_state dns_search "},
    {"login_request", " public_key tag root name system for_ms address caller_address "},
    {"wireguard_gateway", " id name endpoint public_key health exit_nodes "},
    {"client_download", " name system format version sha256 size_bytes available "},
    {"computer", " id cluster_id root_fingerprint addresses authority_set_pin gate_key certificate"
                 " issuer_certificate "},
    {"factor", " id kind name site has_totp credential_id created_at "},
    {"codes", " count "},
    {"batch", " results "}, /* call_batch_filter_answer filters each result by its own method */
    {"grant",
     " id cluster_id organization_id subject_kind subject_id subject_name resource_id"
     " resource_name protocol expires_at hours approval ssh_logins record clipboard wireguard"
     " access_rules max_session_ms max_session pattern labels parent_grant_id created_at "
     "ssh_only db_roles kube_groups superuser_role confirm confirm_ms devices protocols "
     "unreviewed "},
    {"who",
     " login user_id status subject_kind team_name resource_id resource_name grant_id applies state"
     " db_roles kube_groups confirm confirm_ms devices"
     " ssh_logins expires_at hours approval record access_rules wireguard max_session_ms "},
    {"user_access", " resource_name resource_id organization_id protocol source selected_by"
                    " ssh_logins record approval expires_at hours max_session max_session_ms"
                    " access_rules wireguard grant_id user_id position applies state"
                    " db_roles kube_groups confirm confirm_ms devices "},
    {"access", " id login resource_name account duration duration_ms reason status reviewers"
               " created_at expires_at approved_by approved_at ended_by ended_at end_reason"
               " organization_id resource_id grant_id lease_id relation protocol "},
    {"confirmation", " device_id device_name entry_node_id entry_node_name until "},
    {"confirmations", " console_address grants devices windows "},
    {"confirmations.grants",
     " id name target accounts db_roles kube_groups confirm_ms resource_count resources "},
    {"confirmations.devices", " id name entry_node_id entry_node_name "},
    {"confirmations.windows", " device_id entry_node_id grant_id confirmed_at ends_at "},
    {"eligible", " resource_name protocol accounts max_duration max_duration_ms reviewers hours"
                 " organization_id resource_id grant_id "},
    {"explanation",
     " verdict reason detail resource_verdict login resource resource_id account"
     " accounts at until grants grant_count obstacles devices commands unix_account unix_uid"
     " near_misses last_refusal checks connection confirmations confirm_device_id "
     "confirm_node_id "},
    {"explanation.confirmations", " grant_id accounts confirm_ms confirmed_until "},
    {"explanation.checks", " step result reason account detail fix "},
    {"explanation.last_refusal", " at reason detail account outdated "},
    {"explanation.grants", " id state detail source selected_by accounts access_rules hours"
                           " expires_at max_session record clipboard wireguard reviewers"
                           " confirm_ms devices "},
    {"explanation.obstacles", " reason detail "},
    {"explanation.devices", " name verdict reason detail accounts "},
    {"explanation.commands", " command run_by alternative action object "},
    {"lease", " id cluster_id organization_id status login user_id device_id device_name"
              " resource_id resource_name service_class grant_id issued_at expires_at stream_path"
              " stream_media_type account duration "},
    {"session", " id cluster_id login user_id device_name resource_id resource_name lease_id"
                " opened_at closed_at reason bytes_in bytes_out recording recording_status"
                " recording_gaps recording_sha256 recording_deleted_at account protocol outcome "
                " account_claimed account_summary "
                " database_roles database_names statement_count error_count "
                /* session.end answers with the session's lease: */
                " organization_id status device_id service_class grant_id issued_at expires_at "},
};

/* Any answer may have these at its top level: paging, the position in the log, and the result of a dry run. */
#define ENVELOPE " items next_cursor total scanned_to _index _last_contact_ms dry_run method command "

#define ANSWER_NAME_MAX 128

struct filter {
    struct mp_reader in;
    struct mp_writer out;
};

static bool has_word(const char *words, struct blob word)
{
    char padded[ANSWER_NAME_MAX];
    (void)snprintf(padded, sizeof padded, " %.*s ", (int)word.len, (const char *)word.data);
    return strstr(words, padded) != NULL;
}

static bool is_listed(const char *answer, struct blob field)
{
    for (size_t i = 0; i < ARRAY_SIZE(listed); i++) {
        if (strcmp(listed[i].answer, answer) == 0) {
            return has_word(listed[i].fields, field);
        }
    }
    return false;
}

static bool is_visible(const char *answer, struct blob object, struct blob field)
{
    /* The id of a grant's subject is visible only together with the subject's name. */
    if (blob_equal(field, blob_str("subject_id")) && mp_find(object, "subject_name").len <= 1) {
        return false;
    }
    return is_listed(answer, field);
}

static void filter_value(struct filter *f, const char *answer, bool top);

static void filter_object(struct filter *f, const char *answer, bool top)
{
    struct mp_reader whole = f->in;
    const struct blob object = mp_skip(&whole);
    uint32_t n = mp_get_map(&f->in, UINT16_MAX);
    mp_put_map(&f->out, n);
    for (; n > 0 && f->in.err == 0; n--) {
        char nested[ANSWER_NAME_MAX];
        const struct blob field = mp_get_str(&f->in, 64);
        mp_put_strn(&f->out, (const char *)field.data, field.len);
        if (top && has_word(ENVELOPE, field)) {
            filter_value(f, answer, false);
        } else if (is_visible(answer, object, field)) {
            (void)snprintf(nested, sizeof nested, "%s.%.*s", answer, (int)field.len,
                           (const char *)field.data);
            filter_value(f, nested, false);
        } else {
            (void)mp_skip(&f->in); /* the reader keeps its error */
            mp_put_nil(&f->out);
        }
    }
}

static void filter_value(struct filter *f, const char *answer, bool top)
{
    const enum mp_type type = mp_peek(&f->in);
    if (type == MP_MAP) {
        filter_object(f, answer, top);
    } else if (type == MP_ARRAY) {
        uint32_t n = mp_get_array(&f->in, UINT32_MAX);
        mp_put_array(&f->out, n);
        for (; n > 0 && f->in.err == 0; n--) {
            filter_value(f, answer, false);
        }
    } else {
        mp_put_raw(&f->out, mp_skip(&f->in));
    }
}

int tenant_filter_answer(const struct method *m, struct blob doc, struct buf *out)
{
    char answer[ANSWER_NAME_MAX];
    const char *name = m->answer != NULL ? m->answer : m->name;
    (void)snprintf(answer, sizeof answer, "%.*s", (int)strcspn(name, "."), name);
    struct filter f;
    mp_reader_init(&f.in, doc);
    mp_writer_init(&f.out, out);
    filter_value(&f, answer, true);
    return f.in.err != 0 ? f.in.err : out->err;
}

struct tenant person_tenant(const struct person_who *who, const struct method *m)
{
    return (struct tenant){.user_id = who->scoped ? who->user : NULL,
                           .device_organization = who->reach,
                           .right = m != NULL ? m->right : RIGHT_OWNER};
}
