/* Makes each system call that a workload may not use, and prints "BITS NAME ERROR" for it. Every argument is invalid, so
 * an unfiltered call changes nothing. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define TRY(name) try_call(#name, SYS_##name)

static void try_call(const char *name, long number)
{
    const long result = syscall(number, -1L, -1L, -1L, -1L, -1L);
    printf("%zu %s %s\n", sizeof(long) * CHAR_BIT, name,
           result < 0 ? strerrorname_np(errno) : "OK");
}

int main(void)
{
    TRY(acct);
    TRY(bpf);
    TRY(delete_module);
    TRY(finit_module);
    TRY(init_module);
    TRY(kexec_file_load);
    TRY(kexec_load);
    TRY(open_by_handle_at);
    TRY(perf_event_open);
    TRY(pivot_root);
    TRY(reboot);
    TRY(swapoff);
    TRY(swapon);
    TRY(userfaultfd);
    return 0;
}
