/* `dacl PATH` prints the SID of this user, and then one line for each SID that the DACL of a file or a pipe grants
 * or denies access to. */
#include <windows.h>

#include <aclapi.h>
#include <sddl.h>
#include <stdio.h>

static void print_sid(PSID sid)
{
    char *text;
    puts(ConvertSidToStringSidA(sid, &text) ? text : "invalid");
}

int wmain(int argc, wchar_t **argv)
{
    static TOKEN_USER user[16]; /* the SID follows the first element */
    HANDLE token;
    DWORD len;
    ACL *dacl;
    PSECURITY_DESCRIPTOR descriptor;
    ACCESS_ALLOWED_ACE *entry;
    if (argc != 2 || !OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &token) ||
        !GetTokenInformation(token, TokenUser, user, sizeof user, &len)) {
        return 2;
    }
    HANDLE file = CreateFileW(argv[1], READ_CONTROL,
                              FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE, NULL,
                              OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS, NULL);
    if (file == INVALID_HANDLE_VALUE ||
        GetSecurityInfo(file, SE_KERNEL_OBJECT, DACL_SECURITY_INFORMATION, NULL, NULL, &dacl, NULL,
                        &descriptor) != ERROR_SUCCESS) {
        fprintf(stderr, "error %lu\n", GetLastError());
        return 1;
    }
    print_sid(user->User.Sid);
    if (dacl == NULL) {
        puts("everyone");
    }
    for (DWORD i = 0; dacl != NULL && GetAce(dacl, i, (void **)&entry); i++) {
        if (entry->Header.AceType == ACCESS_ALLOWED_ACE_TYPE ||
            entry->Header.AceType == ACCESS_DENIED_ACE_TYPE) {
            print_sid(&entry->SidStart);
        }
    }
    return 0;
}
