/* The functions of ngtcp2 that take or return an address. On macOS, the library returns the length byte that it was given. Here
 * that byte is always 0, as in the addresses that the client builds itself. */
#include "addresses.h"

#include <ngtcp2/ngtcp2_crypto.h>

#define RETURNED_PATHS 16 /* how many results of ngtcp2_conn_get_path are valid at once */

static _Atomic ngtcp2_path_validation client_path_validation; /* the same for all connections */

static ngtcp2_path *copy_path(const ngtcp2_path *path, ngtcp2_path_storage *storage)
{
    if (path == NULL) {
        return NULL;
    }
    ngtcp2_path_storage_init(storage, path->local.addr, path->local.addrlen, path->remote.addr,
                             path->remote.addrlen, path->user_data);
    return &storage->path;
}

static ngtcp2_path *path_to_linux(ngtcp2_path *path)
{
    if (path != NULL) {
        address_to_linux(path->local.addr);
        address_to_linux(path->remote.addr);
    }
    return path;
}

static ngtcp2_path *path_to_macos(ngtcp2_path *path)
{
    if (path != NULL) {
        address_to_macos(path->local.addr, 0);
        address_to_macos(path->remote.addr, 0);
    }
    return path;
}

#define LINUX_PATH(path) path_to_linux(copy_path(path, &(ngtcp2_path_storage){0}))
#define MACOS_PATH(path) path_to_macos(copy_path(path, &(ngtcp2_path_storage){0}))

static int on_path_validation(ngtcp2_conn *conn, uint32_t flags, const ngtcp2_path *path,
                              const ngtcp2_path *old, ngtcp2_path_validation_result result,
                              void *data)
{
    const ngtcp2_path_validation callback = client_path_validation;
    return callback(conn, flags, MACOS_PATH(path), MACOS_PATH(old), result, data);
}

#define DEFINE_CONSTRUCTOR(name)                                                                  \
    int macos_##name(ngtcp2_conn **ret, const ngtcp2_cid *dcid, const ngtcp2_cid *scid,           \
                     const ngtcp2_path *path, uint32_t version, int callbacks_version,            \
                     const ngtcp2_callbacks *callbacks, int settings_version,                     \
                     const ngtcp2_settings *settings, int params_version,                         \
                     const ngtcp2_transport_params *params, const ngtcp2_mem *memory, void *data) \
    {                                                                                             \
        ngtcp2_callbacks converting = *callbacks;                                                 \
        client_path_validation = callbacks->path_validation;                                      \
        converting.path_validation = on_path_validation;                                          \
        return name(ret, dcid, scid, LINUX_PATH(path), version, callbacks_version, &converting,   \
                    settings_version, settings, params_version, params, memory, data);            \
    }
DEFINE_CONSTRUCTOR(ngtcp2_conn_client_new_versioned)
DEFINE_CONSTRUCTOR(ngtcp2_conn_server_new_versioned)

const ngtcp2_path *macos_ngtcp2_conn_get_path(ngtcp2_conn *conn)
{
    static _Thread_local ngtcp2_path_storage ring[RETURNED_PATHS];
    static _Thread_local size_t next;
    return path_to_macos(copy_path(ngtcp2_conn_get_path(conn), &ring[next++ % RETURNED_PATHS]));
}

int macos_ngtcp2_conn_initiate_migration(ngtcp2_conn *conn, const ngtcp2_path *path,
                                         ngtcp2_tstamp now)
{
    return ngtcp2_conn_initiate_migration(conn, LINUX_PATH(path), now);
}

int macos_ngtcp2_conn_initiate_immediate_migration(ngtcp2_conn *conn, const ngtcp2_path *path,
                                                   ngtcp2_tstamp now)
{
    return ngtcp2_conn_initiate_immediate_migration(conn, LINUX_PATH(path), now);
}

int macos_ngtcp2_conn_read_pkt_versioned(ngtcp2_conn *conn, const ngtcp2_path *path, int version,
                                         const ngtcp2_pkt_info *info, const uint8_t *packet,
                                         size_t len, ngtcp2_tstamp now)
{
    return ngtcp2_conn_read_pkt_versioned(conn, LINUX_PATH(path), version, info, packet, len, now);
}

ngtcp2_ssize macos_ngtcp2_conn_writev_stream_versioned(ngtcp2_conn *conn, ngtcp2_path *path,
                                                       int version, ngtcp2_pkt_info *info,
                                                       uint8_t *out, size_t size,
                                                       ngtcp2_ssize *taken, uint32_t flags,
                                                       int64_t id, const ngtcp2_vec *parts,
                                                       size_t count, ngtcp2_tstamp now)
{
    const ngtcp2_ssize len = ngtcp2_conn_writev_stream_versioned(
        conn, path_to_linux(path), version, info, out, size, taken, flags, id, parts, count, now);
    (void)path_to_macos(path);
    return len;
}

ngtcp2_ssize macos_ngtcp2_conn_writev_datagram_versioned(ngtcp2_conn *conn, ngtcp2_path *path,
                                                         int version, ngtcp2_pkt_info *info,
                                                         uint8_t *out, size_t size, int *taken,
                                                         uint32_t flags, uint64_t id,
                                                         const ngtcp2_vec *parts, size_t count,
                                                         ngtcp2_tstamp now)
{
    const ngtcp2_ssize len = ngtcp2_conn_writev_datagram_versioned(
        conn, path_to_linux(path), version, info, out, size, taken, flags, id, parts, count, now);
    (void)path_to_macos(path);
    return len;
}

ngtcp2_ssize macos_ngtcp2_conn_write_connection_close_versioned(
    ngtcp2_conn *conn, ngtcp2_path *path, int version, ngtcp2_pkt_info *info, uint8_t *out,
    size_t size, const ngtcp2_ccerr *error, ngtcp2_tstamp now)
{
    const ngtcp2_ssize len = ngtcp2_conn_write_connection_close_versioned(
        conn, path_to_linux(path), version, info, out, size, error, now);
    (void)path_to_macos(path);
    return len;
}

ngtcp2_ssize macos_ngtcp2_crypto_generate_retry_token2(uint8_t *token, const uint8_t *secret,
                                                       size_t secret_len, uint32_t version,
                                                       const ngtcp2_sockaddr *from,
                                                       ngtcp2_socklen len, const ngtcp2_cid *scid,
                                                       const ngtcp2_cid *odcid, ngtcp2_tstamp now)
{
    return ngtcp2_crypto_generate_retry_token2(token, secret, secret_len, version,
                                               LINUX_ADDRESS(from, len), len, scid, odcid, now);
}

int macos_ngtcp2_crypto_verify_retry_token2(ngtcp2_cid *odcid, const uint8_t *token,
                                            size_t token_len, const uint8_t *secret,
                                            size_t secret_len, uint32_t version,
                                            const ngtcp2_sockaddr *from, ngtcp2_socklen len,
                                            const ngtcp2_cid *dcid, ngtcp2_duration timeout,
                                            ngtcp2_tstamp now)
{
    return ngtcp2_crypto_verify_retry_token2(odcid, token, token_len, secret, secret_len, version,
                                             LINUX_ADDRESS(from, len), len, dcid, timeout, now);
}
