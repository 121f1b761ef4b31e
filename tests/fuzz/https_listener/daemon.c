#include "fuzz/https_listener/listener.h"

#include "lib/pki_fixture.h"
#include "node/front/relay.h"
#include "node/front/terminals.h"

static struct member member;
static struct node node = {.member = &member};
static struct relays relays = {.loop = &node.loop};
static struct terminals terminals;

static int open_relay(const struct addr *client)
{
    return relays_add(&relays, client);
}

static void start_terminal(uint64_t ticket, int fd, const struct addr *client)
{
    char text[ADDR_TEXT_MAX];
    addr_format(client, text);
    terminals_start(&terminals, &(struct front_msg){.id = ticket, .text = blob_str(text)}, fd);
}

const struct http_daemon mock_daemon = {.open_relay = open_relay, .start_terminal = start_terminal};

void mock_daemon_open(void)
{
    member = (struct member){.data_dir = host_data_dir(), .node_id = test_uuid(1)};
    terminals_init(&terminals, &node);
    CHECK(uv_loop_init(&node.loop) == 0 && addr_parse("192.0.2.1:7443", &relays.node, NULL) == 0);
}

int mock_daemon_issue_ticket(struct buf *out)
{
    const struct share_party ana = share_party_of_user("", blob_str("ana"));
    return terminals_issue_ticket(&terminals, &ana, out);
}

bool mock_daemon_turn(void)
{
    return host_turn(&node.loop);
}

void mock_daemon_close(void)
{
    CHECK(relays.count == 0); /* The server has closed its end of each relay. */
    terminals_close(&terminals);
    host_settle(mock_daemon_turn);
    CHECK(uv_loop_close(&node.loop) == 0);
}
