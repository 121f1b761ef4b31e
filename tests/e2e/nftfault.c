/* Preloaded into rap-net, so that the kernel rejects some firewall rules. RAP_NFT_FAULT names an nftables expression, such
 * as "reject". This library garbles that name in every message that the program sends. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    ssize_t (*real)(int, const struct msghdr *, int);
    void *symbol = dlsym(RTLD_NEXT, "sendmsg");
    memcpy(&real, &symbol, sizeof real);
    const char *name = getenv("RAP_NFT_FAULT");
    for (size_t i = 0; name != NULL && i < message->msg_iovlen; i++) {
        const struct iovec *part = &message->msg_iov[i];
        char *found = memmem(part->iov_base, part->iov_len, name, strlen(name) + 1);
        if (found != NULL) {
            *found = 'X';
        }
    }
    return real(fd, message, flags);
}
