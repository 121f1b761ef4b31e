#include "base/os/network.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/os/windows/support.h"

#include <iphlpapi.h>

#define TABLE_TRIES 5
#define PROCESS_WAIT_MS 1000
#define PROCESS_RETRY_MS 2
#define TABLE_FIRST_BYTES (64u << 10)

int os_tcp_exclusive_socket(void)
{
    const int fd = os_socket(AF_INET, SOCK_STREAM, 0);
    if (fd >= 0 &&
        os_setsockopt(fd, SOL_SOCKET, SO_EXCLUSIVEADDRUSE, &(int){1}, sizeof(int)) != 0) {
        const int error = WSAGetLastError();
        os_socket_close(fd);
        WSASetLastError(error);
        return -1;
    }
    return fd;
}

int os_tcp_bind_exclusive(uv_tcp_t *tcp, const struct sockaddr_in *address)
{
    const int fd = os_tcp_exclusive_socket();
    if (fd < 0) {
        return uv_translate_sys_error(WSAGetLastError());
    }
    int rv = uv_tcp_open(tcp, (uv_os_sock_t)fd);
    if (rv != 0) {
        os_socket_close(fd);
        return rv;
    }
    /* Access is denied to a port that another program holds exclusively, and to the ranges that Hyper-V reserves. */
    rv = uv_tcp_bind(tcp, (const struct sockaddr *)address, 0);
    return rv == UV_EACCES ? UV_EADDRINUSE : rv;
}

int os_unix_bind_private(uv_pipe_t *pipe, const char *path)
{
    (void)pipe;
    (void)path;
    return UV_ENOTSUP;
}

void os_tcp_limit_unsent(int fd, int bytes)
{
    (void)fd;
    (void)bytes;
}

void os_tcp_limit_segments(int fd, int bytes)
{
    (void)fd;
    (void)bytes;
}

/* A reset also discards the bytes that have arrived at the peer and are not read yet, and no call counts those. */
int os_tcp_undelivered_bytes(int fd)
{
    (void)fd;
    return -1;
}

/* The table can grow between two calls. The caller frees the result, which may be NULL. */
static void *read_tcp_table(ULONG family, TCP_TABLE_CLASS rows)
{
    DWORD size = TABLE_FIRST_BYTES;
    DWORD error = ERROR_INSUFFICIENT_BUFFER;
    for (int i = 0; i < TABLE_TRIES && error == ERROR_INSUFFICIENT_BUFFER; i++) {
        size *= 2;
        void *table = xmalloc(size);
        error = GetExtendedTcpTable(table, &size, FALSE, family, rows, 0);
        if (error == NO_ERROR) {
            return table;
        }
        free(table);
    }
    return NULL;
}

/* Only the low 16 bits of a port are defined. They are in network byte order. */
static bool is_address(DWORD host, DWORD port, const struct sockaddr_in *address)
{
    return host == address->sin_addr.s_addr && (uint16_t)port == address->sin_port;
}

static bool has_ipv4_wildcard_listener(in_port_t port)
{
    bool found = false;
    MIB_TCPTABLE_OWNER_PID *table = read_tcp_table(AF_INET, TCP_TABLE_OWNER_PID_LISTENER);
    const MIB_TCPROW_OWNER_PID *row = table == NULL ? NULL : table->table;
    for (DWORD left = table == NULL ? 0 : table->dwNumEntries; left > 0 && !found; left--, row++) {
        found = (in_port_t)row->dwLocalPort == port && row->dwLocalAddr == INADDR_ANY;
    }
    free(table);
    return found;
}

static bool has_ipv6_wildcard_listener(in_port_t port)
{
    bool found = false;
    MIB_TCP6TABLE_OWNER_PID *table = read_tcp_table(AF_INET6, TCP_TABLE_OWNER_PID_LISTENER);
    const MIB_TCP6ROW_OWNER_PID *row = table == NULL ? NULL : table->table;
    for (DWORD left = table == NULL ? 0 : table->dwNumEntries; left > 0 && !found; left--, row++) {
        found = (in_port_t)row->dwLocalPort == port &&
                memcmp(row->ucLocalAddr, &in6addr_any, sizeof in6addr_any) == 0;
    }
    free(table);
    return found;
}

/* The table does not say whether an IPv6 listener also accepts IPv4, so each one counts. */
bool os_tcp_shadows_server(uint16_t port)
{
    return has_ipv4_wildcard_listener(htons(port)) || has_ipv6_wildcard_listener(htons(port));
}

static bool find_connection(const struct sockaddr_in *client, const struct sockaddr_in *server,
                            MIB_TCPROW_OWNER_PID *ret)
{
    bool found = false;
    MIB_TCPTABLE_OWNER_PID *table = read_tcp_table(AF_INET, TCP_TABLE_OWNER_PID_ALL);
    const MIB_TCPROW_OWNER_PID *row = table == NULL ? NULL : table->table;
    for (DWORD left = table == NULL ? 0 : table->dwNumEntries; left > 0 && !found; left--, row++) {
        /* A row in TIME_WAIT belongs to an earlier connection, and has no process. */
        found = row->dwState != MIB_TCP_STATE_TIME_WAIT &&
                is_address(row->dwLocalAddr, row->dwLocalPort, client) &&
                is_address(row->dwRemoteAddr, row->dwRemotePort, server);
        if (found) {
            *ret = *row;
        }
    }
    free(table);
    return found;
}

int os_tcp_client_user(const struct sockaddr_in *client, const struct sockaddr_in *server,
                       uid_t *ret_uid)
{
    MIB_TCPROW_OWNER_PID row;
    const uint64_t end_ms = clock_mono_ms() + PROCESS_WAIT_MS;
    bool found = find_connection(client, server, &row);
    /* Windows knows the process from the start. Wine reports process 0 until the client first sends or receives. */
    while (found && row.dwOwningPid == 0 && row.dwState == MIB_TCP_STATE_ESTAB &&
           clock_mono_ms() < end_ms) {
        clock_pause_ms(PROCESS_RETRY_MS);
        found = find_connection(client, server, &row);
    }
    if (!found || !os_process_is_own_user(row.dwOwningPid)) {
        return -ERR_NOT_FOUND;
    }
    *ret_uid = geteuid();
    return 0;
}

void os_forbid_fragments(int fd, int family)
{
    const bool v4 = family == AF_INET;
    const DWORD on = 1;
    (void)os_setsockopt(fd, v4 ? IPPROTO_IP : IPPROTO_IPV6, v4 ? IP_DONTFRAGMENT : IPV6_DONTFRAG,
                        &on, sizeof on);
}
