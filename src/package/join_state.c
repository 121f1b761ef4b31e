#include "package/join_state.h"

#include "base/file.h"

#define JOIN_AGAIN "run the same `rap join` command again"

static const struct join_report join_reports[] = {
    [JOIN_STATE_UNKNOWN] = {"join_pending", "this host has not finished joining a cluster",
                            JOIN_AGAIN, false},
    [JOIN_STATE_UNREACHED] =
        {"join_unreached", "this host's join has reached no authority, so no request was submitted",
         "test the connection with `rap doctor --token-file FILE`, then " JOIN_AGAIN, true},
    [JOIN_STATE_UNCONFIRMED] =
        {"join_unconfirmed", "no authority has confirmed that it recorded this host's join request",
         JOIN_AGAIN, true},
    [JOIN_STATE_SUBMITTED] =
        {"join_pending",
         "this host's join request had not been approved when an authority last responded",
         JOIN_AGAIN
         " to get the result; an administrator finds undecided requests with `rap node pending`",
         false},
    [JOIN_STATE_LOST] =
        {"join_lost", "the authority that last responded no longer knows this host's join request",
         JOIN_AGAIN ", or join with a new token", true},
};

static const char *const join_state_lines[ARRAY_SIZE(join_reports)] = {
    [JOIN_STATE_UNKNOWN] = "",
    [JOIN_STATE_UNREACHED] = "unreached\n",
    [JOIN_STATE_UNCONFIRMED] = "unconfirmed\n",
    [JOIN_STATE_SUBMITTED] = "submitted\n",
    [JOIN_STATE_LOST] = "lost\n",
};

void join_state_write(const char *data_dir, enum join_state state)
{
    char *path = path_join(data_dir, "member/" JOIN_STATE_FILE);
    if (join_state_read(data_dir) != state &&
        file_write_atomic(path, blob_str(join_state_lines[state]), 0600, NULL) != 0) {
        (void)remove(path);
    }
    free(path);
}

enum join_state join_state_read(const char *data_dir)
{
    AUTO_BUF(line, 32);
    char *path = path_join(data_dir, "member/" JOIN_STATE_FILE);
    const int rc = file_read(path, &line, NULL);
    free(path);
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(join_state_lines); i++) {
        if (blob_equal(buf_blob(&line), blob_str(join_state_lines[i]))) {
            return (enum join_state)i;
        }
    }
    return JOIN_STATE_UNKNOWN;
}

const struct join_report *join_state_report(const char *data_dir)
{
    return &join_reports[join_state_read(data_dir)];
}
