/* The functions of the C library, libuv and libcurl that differ only in the layout of their addresses. */
#include "addresses.h"

#include <curl/curl.h>
#include <ifaddrs.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "Linux's family is in the first byte");

static uint8_t family_of(const uint8_t *address)
{
    return address[1] != 0 ? address[1] : address[0];
}

void address_to_linux(void *address)
{
    if (address != NULL) {
        memcpy(address, (uint8_t[]){family_of(address), 0}, 2);
    }
}

void address_to_macos(void *address, size_t length_byte)
{
    if (address != NULL) {
        memcpy(address, (uint8_t[]){(uint8_t)length_byte, family_of(address)}, 2);
    }
}

struct sockaddr *address_copy_to_linux(const void *address, size_t len,
                                       struct sockaddr_storage *storage)
{
    memcpy(storage, address, len < sizeof *storage ? len : sizeof *storage);
    address_to_linux(storage);
    return (struct sockaddr *)storage;
}

socklen_t address_size(const void *address)
{
    return family_of(address) == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

/* Converts the address that a call has stored, and returns the call's result. */
static int stored(int result, void *address)
{
    if (result >= 0 && address != NULL) {
        address_to_macos(address, address_size(address));
    }
    return result;
}

/* --- the C library --- */

int macos_getsockname(int fd, struct sockaddr *address, socklen_t *len)
{
    return stored(getsockname(fd, address, len), address);
}

int macos_getpeername(int fd, struct sockaddr *address, socklen_t *len)
{
    return stored(getpeername(fd, address, len), address);
}

ssize_t macos_recvfrom(int fd, void *data, size_t size, int flags, struct sockaddr *from,
                       socklen_t *len)
{
    return stored((int)recvfrom(fd, data, size, flags, from, len), from);
}

int macos_getnameinfo(const struct sockaddr *address, socklen_t len, char *host,
                      socklen_t host_size, char *port, socklen_t port_size, int flags)
{
    return getnameinfo(LINUX_ADDRESS(address, len), len, host, host_size, port, port_size, flags);
}

static void convert_results(struct addrinfo *list)
{
    for (; list != NULL; list = list->ai_next) {
        address_to_macos(list->ai_addr, list->ai_addrlen);
    }
}

int macos_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                      struct addrinfo **ret)
{
    const int rv = getaddrinfo(host, port, hints, ret);
    convert_results(rv == 0 ? *ret : NULL);
    return rv;
}

/* A BSD netmask may end after its last byte that is not 0. Unrelated data follows it. */
static void shorten_netmask(uint8_t *mask)
{
    size_t len = address_size(mask);
    while (len > 2 && mask[len - 1] == 0) {
        mask[--len] = 0xff;
    }
    address_to_macos(mask, len);
}

int macos_getifaddrs(struct ifaddrs **ret)
{
    const int rv = getifaddrs(ret);
    for (struct ifaddrs *i = rv == 0 ? *ret : NULL; i != NULL; i = i->ifa_next) {
        (void)stored(0, i->ifa_addr);
        if (i->ifa_netmask != NULL) {
            shorten_netmask((uint8_t *)i->ifa_netmask);
        }
    }
    return rv;
}

/* --- libuv --- */

int macos_uv_interface_addresses(uv_interface_address_t **ret, int *ret_count)
{
    const int rv = uv_interface_addresses(ret, ret_count);
    for (int i = 0; rv == 0 && i < *ret_count; i++) {
        (void)stored(0, &(*ret)[i].address);
    }
    return rv;
}

int macos_uv_tcp_getsockname(const uv_tcp_t *tcp, struct sockaddr *address, int *len)
{
    return stored(uv_tcp_getsockname(tcp, address, len), address);
}

int macos_uv_tcp_getpeername(const uv_tcp_t *tcp, struct sockaddr *address, int *len)
{
    return stored(uv_tcp_getpeername(tcp, address, len), address);
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *list)
{
    convert_results(list);
    ((uv_getaddrinfo_cb)request->reserved[0])(request, status, list);
}

int macos_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *request, uv_getaddrinfo_cb callback,
                         const char *host, const char *port, const struct addrinfo *hints)
{
    request->reserved[0] = (void *)callback;
    return uv_getaddrinfo(loop, request, on_resolved, host, port, hints);
}

/* --- libcurl --- */

/* The argument of a CURLOPT_OPENSOCKETFUNCTION belongs to the client, so each such function gets an adapter of its own. */
#define ADAPTERS(X) X(0) X(1) X(2) X(3) X(4) X(5) X(6) X(7)
#define ADAPTER_COUNT 8
static _Atomic curl_opensocket_callback adapted[ADAPTER_COUNT];

static curl_socket_t call_adapted(size_t i, void *data, curlsocktype purpose,
                                  struct curl_sockaddr *to)
{
    address_to_macos(&to->addr, to->addrlen);
    const curl_socket_t fd = atomic_load(&adapted[i])(data, purpose, to);
    address_to_linux(&to->addr);
    return fd;
}

#define DEFINE_ADAPTER(i)                                                                        \
    static curl_socket_t adapter_##i(void *data, curlsocktype purpose, struct curl_sockaddr *to) \
    {                                                                                            \
        return call_adapted(i, data, purpose, to);                                               \
    }
ADAPTERS(DEFINE_ADAPTER)
#define LIST_ADAPTER(i) adapter_##i,

static curl_opensocket_callback adapter_for(curl_opensocket_callback callback)
{
    static const curl_opensocket_callback adapters[ADAPTER_COUNT] = {ADAPTERS(LIST_ADAPTER)};
    for (size_t i = 0; i < ADAPTER_COUNT; i++) {
        curl_opensocket_callback found = NULL;
        if (atomic_compare_exchange_strong(&adapted[i], &found, callback) || found == callback) {
            return adapters[i];
        }
    }
    abort();
}

_Static_assert(sizeof(void *) == sizeof(curl_off_t), "a pointer holds the value of any option");

CURLcode macos_curl_easy_setopt(CURL *curl, CURLoption option, ...)
{
    va_list arguments;
    va_start(arguments, option);
    void *value = va_arg(arguments, void *);
    va_end(arguments);
    if (option == CURLOPT_OPENSOCKETFUNCTION && value != NULL) {
        value = (void *)adapter_for((curl_opensocket_callback)value);
    }
    return (curl_easy_setopt)(curl, option, value);
}
