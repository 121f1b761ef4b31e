/* A shell without a key on the host: sshd asks this node whether who has a key may come in as some user.
 *
 *   rap ssh ── key in the signed ask ── entry node ══ egress node ── from 127.64.0.7 ── sshd
 *                                                        └────── rap ssh-server keys ────┘
 *
 * The answer holds for the one connection that the node made for that ask, by its address. It is made anew for each question from
 * what is open and from the configuration in force: with the session, the lease or the grant it is gone. So is a shell when no
 * grant names its user of the host, though another grant keeps the lease. Two shells of a person have
 * one key, and sshd does not say about which it asks: so each says itself as whom it comes. */
#include "agent/access/egress_impl.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"

/* So long sshd waits for somebody to log in, if nobody told it otherwise. A question is about a connection as young as that. */
#define LOGIN_MS 120000

bool ssh_server_asks(const struct access *a)
{
    char *path = path_join(a->cfg.member->data_dir, SSH_SERVER_MARK);
    bool asks = file_exists(path); /* of what it leads to, which sshd reads */
    free(path);
    return asks;
}

/* "dev,root" */
static bool has_login(struct blob all, struct blob login)
{
    size_t from = 0;
    for (size_t i = 0; i <= all.len; i++) {
        if (i == all.len || all.data[i] == ',') {
            if (blob_equal(blob_of(all.data + from, i - from), login)) {
                return login.len > 0;
            }
            from = i + 1;
        }
    }
    return false;
}

void ssh_logins_remaining(struct blob after, struct blob ends, int64_t now_ms,
                          char ret[SSH_LOGINS_MAX_BYTES + 1])
{
    char entries[SSH_LOGINS_MAX_BYTES + 1];
    char *rest = NULL;
    text_copy(ret, SSH_LOGINS_MAX_BYTES + 1, after);
    text_copy(entries, sizeof entries, ends);
    for (const char *entry = strtok_r(entries, ",", &rest); entry != NULL;
         entry = strtok_r(NULL, ",", &rest)) {
        const size_t len = strcspn(entry, "=");
        const size_t at = strlen(ret);
        if (entry[len] == '=' && strtoll(entry + len + 1, NULL, 10) > now_ms &&
            at + 1 + len <= SSH_LOGINS_MAX_BYTES &&
            !has_login(blob_str(ret), blob_of(entry, len))) {
            (void)snprintf(ret + at, SSH_LOGINS_MAX_BYTES + 1 - at, "%s%.*s", at > 0 ? "," : "",
                           (int)len, entry);
        }
    }
}

/* A grant for one of them may end before the lease does, and no authority be there to say so. */
struct blob lease_ssh_logins(const struct config_lease *l, char memory[SSH_LOGINS_MAX_BYTES + 1])
{
    const int64_t now_ms = clock_wall_ms();
    if (l->ssh_logins_ms == 0 || l->ssh_logins_ms > now_ms) {
        return l->ssh_logins;
    }
    ssh_logins_remaining(l->ssh_logins_after, l->ssh_login_ends, now_ms, memory);
    return blob_str(memory);
}

static bool admits(const struct session *s, struct blob login, struct blob key)
{
    struct config_lease l;
    char logins[SSH_LOGINS_MAX_BYTES + 1];
    const struct access *a = s->a;
    return key.len == sizeof s->ssh_key && pki_equal(key, blob_of(s->ssh_key, sizeof s->ssh_key)) &&
           lease_find(a->cfg.config(a->cfg.data), &(struct lease_wanted){.id = &s->lease_id},
                      clock_wall_ms(), &l) == 0 &&
           l.serves && has_login(lease_ssh_logins(&l, logins), login);
}

bool ssh_server_stands(const struct stream *st, const char *logins)
{
    bool stands = true;
    for (const char *p = st->ssh_logins; *p != '\0' && stands;) {
        size_t len = strcspn(p, ",");
        stands = has_login(blob_str(logins), blob_of(p, len));
        p += len + (p[len] == ',');
    }
    return stands;
}

/* False: it said that it comes as somebody else, or there is no room. So it is not let in. */
static bool note_login(struct stream *st, struct blob login)
{
    size_t len = strlen(st->ssh_logins);
    if (st->ssh_login[0] != '\0' && !blob_equal(login, blob_str(st->ssh_login))) {
        return false;
    }
    if (has_login(blob_str(st->ssh_logins), login)) {
        return true;
    }
    if (len + 1 + login.len >= sizeof st->ssh_logins) {
        return false;
    }
    (void)snprintf(st->ssh_logins + len, sizeof st->ssh_logins - len, "%s%.*s", len > 0 ? "," : "",
                   (int)login.len, (const char *)login.data);
    return true;
}

void ssh_server_answer(struct access *a, struct blob login, struct blob key, struct buf *out)
{
    static const uint8_t none[PKI_KEY_BYTES];
    const struct session *s;
    struct stream *st;
    struct mp_writer w;
    struct mp_doc d;
    uint32_t count = 0;
    mp_writer_init(&w, out);
    size_t at = mp_list_begin(&w);
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        if (blob_equal(key, blob_of(none, sizeof none)) || !admits(s, login, key)) {
            continue;
        }
        LIST_FOREACH(st, &s->streams, entry_)
        {
            char from[INET_ADDRSTRLEN];
            if (st->from.sin_family != AF_INET || st->tcp == NULL ||
                uv_ip4_name(&st->from, from, sizeof from) != 0 ||
                clock_mono_ms() - st->from_ms > LOGIN_MS || !note_login(st, login)) {
                continue;
            }
            mp_doc_begin(&w, &d);
            mp_doc_str(&w, &d, "from", from);
            mp_doc_int(&w, &d, "port", ntohs(st->from.sin_port));
            mp_doc_str(&w, &d, "login", s->person->login);
            mp_doc_end(&w, &d);
            count++;
        }
    }
    mp_list_end(&w, at, count);
}
