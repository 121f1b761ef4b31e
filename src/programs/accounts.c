/* rap-accounts: the root helper for personal accounts, as a program of its own that needs only libcrypto and libuv. */
#include "agent/accounts/helper.h"
#include "package/handover.h"
#include "package/ssh_anchor_file.h"
#include "pki/library.h"

int main(int argc, char **argv)
{
    handover_helper(argc, argv);
    process_open_streams();
    if (build_is_portable()) {
        pki_library_ignore_host_config();
    }
    /* A mistyped option must not count as an anchor without limits, which would lock every account. */
    if (argc > 2 || (argc == 2 && argv[1][0] != '/')) {
        (void)fputs("usage: rap-accounts [ABSOLUTE_PATH_OF_THE_SSH_ANCHOR]\n", stderr);
        return 2;
    }
    return accounts_helper_main(argc == 2 ? argv[1] : SSH_ANCHOR_OF_SERVICE);
}
