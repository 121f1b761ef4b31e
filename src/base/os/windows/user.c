#include "base/os/windows/support.h"

#include <pthread.h>
#include <sddl.h>

union token_user {
    TOKEN_USER user;
    uint8_t room[sizeof(TOKEN_USER) + SECURITY_MAX_SID_SIZE];
};

static union token_user own;
static SECURITY_ATTRIBUTES private_attributes[PRIVATE_KINDS];

static bool user_of(HANDLE process, union token_user *ret)
{
    HANDLE token;
    DWORD len;
    if (!OpenProcessToken(process, TOKEN_QUERY, &token)) {
        return false;
    }
    const bool found = GetTokenInformation(token, TokenUser, ret, sizeof *ret, &len);
    CloseHandle(token);
    return found;
}

static void load_own_user(void)
{
    /* In SDDL: "P" blocks inherited entries, and "OICI" passes an entry on. */
    static const char *const before_sid[PRIVATE_KINDS] = {[PRIVATE_FILE] = "P(A;;FA;;;",
                                                          [PRIVATE_DIRECTORY] = "P(A;OICI;FA;;;",
                                                          [PRIVATE_PIPE] = "P(A;;GA;;;"};
    char *sid;
    if (!user_of(GetCurrentProcess(), &own) || !ConvertSidToStringSidA(own.user.User.Sid, &sid)) {
        fatal("cannot determine the user of this process: error %lu", GetLastError());
    }
    for (int kind = 0; kind < PRIVATE_KINDS; kind++) {
        char *text = xasprintf("O:%sD:%s%s)", sid, before_sid[kind], sid);
        private_attributes[kind].nLength = sizeof(SECURITY_ATTRIBUTES);
        CHECK(ConvertStringSecurityDescriptorToSecurityDescriptorA(
            text, SDDL_REVISION_1, &private_attributes[kind].lpSecurityDescriptor, NULL));
        free(text);
    }
    LocalFree(sid);
}

PSID windows_own_sid(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, load_own_user);
    return own.user.User.Sid;
}

SECURITY_ATTRIBUTES *windows_private(enum private_object kind)
{
    (void)windows_own_sid();
    return &private_attributes[kind];
}

bool os_process_is_own_user(DWORD pid)
{
    union token_user other;
    HANDLE process = OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, pid);
    if (process == NULL) {
        return false;
    }
    const bool same = user_of(process, &other) && EqualSid(other.user.User.Sid, windows_own_sid());
    CloseHandle(process);
    return same;
}
