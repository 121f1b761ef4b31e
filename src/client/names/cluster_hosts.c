#include "client/names/cluster_hosts.h"

#include "client/daemon/ask.h"
#include "client/login/context.h"
#include "wire/service_names.h"

#include <sys/socket.h>

#define HELLO_TIMEOUT_MS 2000
#define DOCUMENT_MAX (4u << 20)

/* `key` names a list "HOST:PORT,..." in `doc`. A host that does not fit is left out. */
static void add_hosts(struct buf *request, struct blob doc, const char *key)
{
    char addresses[NAMES_HOSTS_MAX_BYTES], *rest = NULL;
    mp_find_str(doc, key, addresses, sizeof addresses);
    for (char *a = strtok_r(addresses, ",", &rest); a != NULL; a = strtok_r(NULL, ",", &rest)) {
        size_t len = strcspn(a, ":/");
        len -= len > 0 && a[len - 1] == '.';
        a[len] = '\0';
        if (strcasestr(a, "." NAMES_DOMAIN ".") != NULL &&
            request->len + len < NAMES_HOSTS_MAX_BYTES) {
            buf_addf(request, "%s ", a);
        }
    }
}

static void add_context_hosts(struct buf *request)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    AUTO_BUF(doc, DOCUMENT_MAX);
    if (context_all(&doc, &em) == 0 && doc.len > 0) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "contexts"));
        for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
            add_hosts(request, mp_skip(&r), "address");
        }
    }
}

static void add_node_hosts(struct buf *request, const char *data_dir)
{
    struct errmsg em = ERRMSG_INIT;
    struct access_answer hello;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    if (ask_node(data_dir, &(struct access_request){.verb = ACCESS_HELLO}, HELLO_TIMEOUT_MS, &raw,
                 &hello, &em) == 0 &&
        hello.error == 0) {
        add_hosts(request, hello.doc, "named_addresses");
    }
}

void cluster_hosts_announce(int rules, const char *data_dir)
{
    const char verb = NAMES_HOSTS;
    AUTO_BUF(request, 2 * (size_t)NAMES_HOSTS_MAX_BYTES);
    buf_add(&request, &verb, 1);
    add_context_hosts(&request);
    if (data_dir != NULL) {
        add_node_hosts(&request, data_dir);
    }
    if (data_dir != NULL || request.len > 1) { /* the next request notices a closed connection */
        (void)send(rules, request.data, request.len, MSG_NOSIGNAL);
    }
}
