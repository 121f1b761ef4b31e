/* The input is a serving node's report of why a connection fails: an encoded probe_finding, or an ssh_obstacle name. */
#include "fuzz/fuzz.h"

#include "wire/messages/probe_msg.h"
#include "wire/ssh_obstacle.h"

static void read_finding(struct blob input)
{
    struct probe_finding finding;
    if (msg_decode(&probe_finding_desc, MSG_LENIENT, input, &finding) != 0) {
        return;
    }
    const struct probe_meaning *meaning = probe_meaning(finding.code);
    AUTO_BUF(text, PROBE_DETAIL_MAX);
    probe_describe(meaning, finding.account, &text);
    /* resource_checks_describe drops the last character, which must be a full stop. */
    CHECK(text.err == 0 && text.len > 0 && text.data[text.len - 1] == '.');
    fuzz_observe("%s: %s", meaning->reason, buf_cstr(&text));
}

static void read_ssh_obstacle(struct blob input)
{
    const enum ssh_obstacle obstacle = ssh_obstacle_of(input);
    if (obstacle != SSH_OBSTACLE_NONE) {
        CHECK(blob_equal(input, blob_str(ssh_obstacle_name(obstacle))));
    }
    fuzz_observe("obstacle [%s]", ssh_obstacle_name(obstacle));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_finding(blob_of(data, size));
    read_ssh_obstacle(blob_of(data, size));
    return 0;
}

static void seed_finding(const char *name, uint64_t code, const char *account, const char *expected)
{
    AUTO_BUF(input, SIZE_MAX);
    msg_encode(&probe_finding_desc,
               &(struct probe_finding){.code = code, .account = blob_str(account)}, &input);
    fuzz_seed(name, buf_blob(&input), expected);
}

void fuzz_generate_seeds(void)
{
    seed_finding("account", PROBE_ACCOUNT_MISSING, "ana_rap", "account ana_rap does not exist");
    seed_finding("role", PROBE_LOGIN_WORKS, "app", "The credential for app logs in.");
    seed_finding("no-role", PROBE_LOGIN_WORKS, "", "The credential logs in.");
    seed_finding("unknown-code", UINT32_MAX, "app", "not_run");
    fuzz_seed("obstacle", blob_str("account_collision"), "obstacle [account_collision]");
    fuzz_seed("unknown-obstacle", blob_str("account_collisions"), "obstacle []");
}
