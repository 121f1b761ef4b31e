/* Converts socket addresses between the layouts of Linux and macOS. The files of this folder are compiled with Linux's.
 *
 * The second byte is 0 only in Linux's layout, so each function accepts both layouts. */
#ifndef RAP_TESTS_MACOS_MODEL_ADDRESSES_H
#define RAP_TESTS_MACOS_MODEL_ADDRESSES_H

#include <sys/socket.h>

/* These convert in place, and ignore NULL. */
void address_to_linux(void *address);
void address_to_macos(void *address, size_t length_byte);

/* Returns a converted copy in `storage`. */
struct sockaddr *address_copy_to_linux(const void *address, size_t len,
                                       struct sockaddr_storage *storage);
/* The copy lasts until the end of the block. */
#define LINUX_ADDRESS(address, len) \
    address_copy_to_linux(address, len, &(struct sockaddr_storage){0})

/* Returns the size of an IPv4 or IPv6 address. */
socklen_t address_size(const void *address);

#endif
