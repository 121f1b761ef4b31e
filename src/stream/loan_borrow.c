/* The node's side of a loan. The node reads the shared state once, and afterwards only writes it. It trusts no byte in the buffers. */
#include "stream/loan.h"

#include "stream/duct_data.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONFIRM_AFTER_MS 100

struct loan {
    struct loan_config cfg;
    int fd;
    uv_poll_t poll;
    uv_timer_t confirm;
    unsigned handles;
    int events;
    uint8_t *mapping; /* one private page, and then the shared memory */
    size_t page_bytes;
    struct loan_memory *memory;
    uint32_t current;
    struct loan_state state;
    struct duct_ring unwritten; /* follows state.written */
    struct duct_window window;
    struct duct_charge ring_charge, unwritten_charge;
    uint64_t told, active_ms;
    void *read_cipher, *write_cipher; /* NULL without TLS */
};

static void put_position(uint8_t *to, uint64_t position)
{
    position = htobe64(position);
    memcpy(to, &position, sizeof position);
}

static uint64_t get_position(const uint8_t *from)
{
    uint64_t position;
    memcpy(&position, from, sizeof position);
    return be64toh(position);
}

/* The client reads the memory only after the node has stopped, so the order of the stores is all that matters. */
static void publish(struct loan *l)
{
    l->current ^= 1;
    l->memory->states[l->current] = l->state;
    atomic_signal_fence(memory_order_seq_cst);
    l->memory->current = l->current;
    atomic_signal_fence(memory_order_seq_cst);
}

/* Reads or writes the socket, and returns the byte count, or -1 with errno set. recvmmsg and sendmmsg store the count
 * in msg_len, which is memory->result. The pointers of the header lie in the private page before it. */
static ssize_t transfer(struct loan *l, enum loan_call call, struct blob bytes)
{
    struct iovec iov = {.iov_base = (void *)(uintptr_t)bytes.data, .iov_len = bytes.len};
    struct mmsghdr *header = (void *)(l->mapping + l->page_bytes -
                                      offsetof(struct mmsghdr, msg_len));
    header->msg_hdr = (struct msghdr){.msg_iov = &iov, .msg_iovlen = 1};
    l->memory->result = 0;
    l->state.call = call;
    publish(l);
    const int count = call == LOAN_CALL_READ || call == LOAN_CALL_READ_RECORDS
                          ? recvmmsg(l->fd, header, 1, MSG_DONTWAIT, NULL)
                          : sendmmsg(l->fd, header, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    const size_t done = count == 1 ? duct_min(*(volatile uint32_t *)&l->memory->result, bytes.len)
                                   : 0;
    header->msg_hdr.msg_iov = NULL;
    loan_end_call(&l->state, (uint32_t)done);
    l->state.failed |= count != 1 && errno != EAGAIN && errno != EINTR;
    publish(l);
    l->active_ms = uv_now(l->cfg.loop);
    return count == 1 ? (ssize_t)done : -1;
}

static size_t ring_offset(const struct loan *l, uint64_t position)
{
    return (size_t)((position - l->state.base) % l->state.ring_bytes);
}

static void send_confirmation(struct loan *l)
{
    uint8_t frame[DUCT_HEAD_BYTES + sizeof(uint64_t)] = {'A'};
    struct loan_state *s = &l->state;
    const uint64_t granted = s->written + duct_min(duct_window_size(&l->window),
                                                   duct_charge_limit(&l->unwritten_charge));
    put_position(frame + 1, s->written);
    put_position(frame + DUCT_HEAD_BYTES, granted);
    if (l->cfg.to_peer(l->cfg.data, blob_of(frame, sizeof frame)) != 0) {
        return;
    }
    l->told = s->written;
    if (granted > s->granted) {
        duct_window_begin_round(&l->window, s->written, s->granted, uv_now(l->cfg.loop));
        s->granted = granted;
    }
}

static size_t span_bytes(struct loan_span span)
{
    return span.end - span.begin;
}

/* How many more bytes the peer's window and the budget allow the node to read. The ring must also hold a partial record's data. */
static size_t read_allowance(const struct loan *l)
{
    const struct loan_state *s = &l->state;
    const uint64_t end = duct_min(duct_max(s->allowed, s->confirmed + DUCT_FIRST),
                                  s->confirmed + duct_charge_limit(&l->ring_charge));
    const uint64_t ring_room = DUCT_WINDOW - (s->read - s->confirmed);
    return duct_min(end - duct_min(end, s->read),
                    ring_room - duct_min(ring_room, span_bytes(s->records_in)));
}

/* Doubles the ring. The published state stays valid, because no byte of the old ring changes. */
static void grow_ring(struct loan *l)
{
    struct loan_state *s = &l->state;
    const size_t wrapped = ring_offset(l, s->confirmed);
    memcpy(l->memory->ring + s->ring_bytes, l->memory->ring, wrapped);
    s->base = s->confirmed - wrapped;
    s->ring_bytes *= 2;
    duct_charge_set(&l->ring_charge, s->ring_bytes);
}

/* Returns false if the stream cannot accept more data yet. */
static bool send_data(struct loan *l)
{
    uint8_t head[DUCT_HEAD_BYTES] = {'D'};
    struct loan_state *s = &l->state;
    while (s->sent < s->read && s->sent < s->allowed) {
        const size_t at = ring_offset(l, s->sent);
        const size_t len = duct_min(duct_min(s->read - s->sent, s->allowed - s->sent),
                                    duct_min(s->ring_bytes - at, DUCT_DATA_MAX));
        put_position(head + 1, s->sent);
        if (l->cfg.offer_to_peer(l->cfg.data, blob_of(head, sizeof head),
                                 blob_of(l->memory->ring + at, len)) != 0) {
            return false;
        }
        s->sent += len;
    }
    return true;
}

/* --- TLS --- */

static void append_to_ring(struct loan *l, struct blob bytes)
{
    struct loan_state *s = &l->state;
    if (s->read == s->confirmed) {
        s->base = s->read;
    }
    while (s->ring_bytes - (s->read - s->confirmed) < bytes.len) {
        grow_ring(l);
    }
    publish(l); /* the previous state may use the bytes that are overwritten now */
    const size_t at = ring_offset(l, s->read), first = duct_min(bytes.len, s->ring_bytes - at);
    memcpy(l->memory->ring + at, bytes.data, first);
    memcpy(l->memory->ring, bytes.data + first, bytes.len - first);
    s->read += bytes.len;
}

/* Returns false at a record that the client must handle. */
static bool decrypt_records(struct loan *l)
{
    uint8_t plain[TLS_RECORD_MAX] __attribute__((uninitialized));
    struct loan_state *s = &l->state;
    while (span_bytes(s->records_in) >= TLS_RECORD_HEADER_BYTES) {
        const uint8_t *record = l->memory->records_in + s->records_in.begin;
        const uint32_t size = TLS_RECORD_HEADER_BYTES + ((uint32_t)record[3] << 8 | record[4]);
        if (size > TLS_RECORD_MAX) {
            return false;
        }
        if (size > span_bytes(s->records_in)) {
            break;
        }
        const ssize_t len = l->cfg.cipher->decrypt(l->read_cipher, s->sequences.read,
                                                   blob_of(record, size), plain);
        if (len < 0) {
            return false;
        }
        append_to_ring(l, blob_of(plain, (size_t)len));
        s->sequences.read++;
        s->records_in.begin += size;
    }
    return true;
}

/* A partial record moves to the front only if that leaves the published bytes intact. Otherwise it is near the front. */
static bool read_records(struct loan *l, size_t allowance)
{
    struct loan_span *in = &l->state.records_in;
    uint8_t *buffer = l->memory->records_in;
    if (span_bytes(*in) <= in->begin) {
        publish(l);
        memcpy(buffer, buffer + in->begin, span_bytes(*in));
        *in = (struct loan_span){.end = in->end - in->begin};
    }
    const size_t room = duct_min(LOAN_RECORDS_BYTES - in->end, allowance);
    const bool continues = transfer(l, LOAN_CALL_READ_RECORDS, blob_of(buffer + in->end, room)) !=
                               0 &&
                           decrypt_records(l);
    publish(l); /* the peer must not get more than the published state has read */
    return continues;
}

/* Returns true if no record waits any more. */
static bool flush_records(struct loan *l)
{
    const struct loan_span *out = &l->state.records_out;
    if (span_bytes(*out) > 0) {
        (void)transfer(l, LOAN_CALL_WRITE_RECORDS, /* it notes a failure in the state */
                       blob_of(l->memory->records_out + out->begin, span_bytes(*out)));
    }
    return span_bytes(*out) == 0;
}

/* No record is sent before its sequence number is published, so the client never uses that number again. */
static size_t write_records(struct loan *l, struct blob bytes)
{
    struct loan_state *s = &l->state;
    size_t done = 0;
    if (!flush_records(l)) {
        return 0;
    }
    s->records_out = (struct loan_span){0};
    while (done < bytes.len && s->records_out.end + TLS_RECORD_MAX <= LOAN_RECORDS_BYTES) {
        const struct blob part = blob_of(bytes.data + done,
                                         duct_min(bytes.len - done, TLS_PLAINTEXT_MAX));
        s->records_out.end += (uint32_t)l->cfg.cipher->encrypt(
            l->write_cipher, s->sequences.write++, part,
            l->memory->records_out + s->records_out.end);
        done += part.len;
    }
    s->written += done;
    (void)flush_records(l);
    return done;
}

/* --- the socket --- */

/* Returns how many of the bytes count as written. */
static size_t write_bytes(struct loan *l, struct blob bytes)
{
    if (l->write_cipher != NULL) {
        return write_records(l, bytes);
    }
    const ssize_t n = transfer(l, LOAN_CALL_WRITE, bytes);
    return n > 0 ? (size_t)n : 0;
}

static void on_socket(uv_poll_t *poll, int status, int events);

static void on_confirm(uv_timer_t *timer)
{
    struct loan *l = timer->data;
    duct_ring_trim(&l->unwritten);
    duct_charge_set(&l->unwritten_charge, l->unwritten.cap);
    if (l->state.failed != 0) {
        l->cfg.stopped(l->cfg.data);
    } else if (l->told != l->state.written) {
        send_confirmation(l);
    }
}

void loan_writable(struct loan *l)
{
    const struct loan_state *s = &l->state;
    if (s->written - l->told >= DUCT_FIRST) {
        send_confirmation(l);
    }
    if (s->failed != 0) {
        CHECK(uv_timer_start(&l->confirm, on_confirm, 0, 0) == 0);
    } else if (l->told != s->written && !uv_is_active((uv_handle_t *)&l->confirm)) {
        CHECK(uv_timer_start(&l->confirm, on_confirm, CONFIRM_AFTER_MS, 0) == 0);
    }
    const bool reads = send_data(l) && s->in_ended == 0 && read_allowance(l) > 0;
    const bool writes = l->unwritten.len > 0 || span_bytes(s->records_out) > 0;
    const int events = (reads ? UV_READABLE : 0) | (writes ? UV_WRITABLE : 0);
    if (events != l->events) {
        l->events = events;
        CHECK(uv_poll_start(&l->poll, events, on_socket) == 0);
    }
}

/* Returns false at the end of the input. The client finds that end again when it reads. */
static bool read_socket(struct loan *l)
{
    struct loan_state *s = &l->state;
    const size_t allowance = duct_min(read_allowance(l), DUCT_READ_MAX);
    if (allowance == 0) { /* other streams have used the budget since the poll began */
        return true;
    }
    if (l->read_cipher != NULL) {
        return read_records(l, allowance);
    }
    if (s->read - s->confirmed == s->ring_bytes) {
        grow_ring(l);
    } else if (s->read == s->confirmed) { /* a stream that keeps up touches few pages */
        s->base = s->read;
    }
    const size_t at = ring_offset(l, s->read);
    const size_t room = duct_min(s->ring_bytes - (s->read - s->confirmed), s->ring_bytes - at);
    return transfer(l, LOAN_CALL_READ, blob_of(l->memory->ring + at, duct_min(room, allowance))) !=
           0;
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct loan *l = poll->data;
    events &= l->events;
    if (status == 0 && (events & UV_WRITABLE) != 0 && flush_records(l) && l->unwritten.len > 0) {
        duct_ring_drop(&l->unwritten, write_bytes(l, duct_ring_view(&l->unwritten, 0, SIZE_MAX)));
    }
    if (status != 0 || ((events & UV_READABLE) != 0 && !read_socket(l)) || l->state.failed != 0) {
        l->cfg.stopped(l->cfg.data);
        return;
    }
    loan_writable(l);
}

static void write_socket(struct loan *l, struct blob bytes)
{
    const size_t done = l->unwritten.len == 0 ? write_bytes(l, bytes) : 0;
    duct_ring_add(&l->unwritten, blob_of(bytes.data + done, bytes.len - done), DUCT_WINDOW);
    duct_charge_set(&l->unwritten_charge, l->unwritten.cap);
}

bool loan_handle_frame(struct loan *l, struct blob frame)
{
    struct loan_state *s = &l->state;
    if (frame.len <= DUCT_HEAD_BYTES) {
        return false;
    }
    const uint64_t position = get_position(frame.data + 1);
    const struct blob rest = blob_of(frame.data + DUCT_HEAD_BYTES, frame.len - DUCT_HEAD_BYTES);
    if (frame.data[0] == 'D' && position == s->written + l->unwritten.len &&
        position + rest.len <= s->granted && l->unwritten.len + rest.len <= DUCT_WINDOW &&
        !duct_charge_is_full(&l->unwritten_charge)) {
        write_socket(l, rest);
        duct_window_advance(&l->window, position + rest.len, s->written, uv_now(l->cfg.loop));
    } else if (frame.data[0] == 'A' && rest.len == sizeof(uint64_t) && position <= s->sent) {
        const uint64_t allowed = get_position(rest.data);
        s->allowed = allowed > s->allowed ? allowed : s->allowed;
        s->confirmed = position > s->confirmed ? position : s->confirmed;
    } else {
        return false;
    }
    loan_writable(l);
    return true;
}

uint64_t loan_idle_ms(const struct loan *l)
{
    return uv_now(l->cfg.loop) - l->active_ms;
}

static bool is_tcp(int fd)
{
    int type = 0, protocol = 0;
    socklen_t len = sizeof type;
    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) == 0 && type == SOCK_STREAM &&
           getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) == 0 && protocol == IPPROTO_TCP;
}

/* Without the seal, the client could truncate the memory, and the node would get SIGBUS. */
static bool map_memory(struct loan *l, int fd)
{
    struct stat st;
    const int seals = fcntl(fd, F_GET_SEALS);
    if (seals < 0 || (seals & F_SEAL_SHRINK) == 0 || fstat(fd, &st) != 0 ||
        st.st_size != sizeof *l->memory) {
        return false;
    }
    void *all = mmap(NULL, l->page_bytes + sizeof *l->memory, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED) {
        return false;
    }
    l->mapping = all;
    l->memory = mmap(l->mapping + l->page_bytes, sizeof *l->memory, PROT_READ | PROT_WRITE,
                     MAP_SHARED | MAP_FIXED, fd, 0);
    return l->memory != MAP_FAILED;
}

static bool read_state(struct loan *l)
{
    l->state = l->memory->states[0];
    l->window = l->memory->window;
    atomic_signal_fence(memory_order_seq_cst);
    const struct loan_state *s = &l->state;
    return s->confirmed <= s->sent && s->sent <= s->read && loan_ring_is_valid(s) &&
           DUCT_WINDOW % s->ring_bytes == 0 && s->read <= INT64_MAX && s->written <= INT64_MAX &&
           s->call == LOAN_CALL_NONE &&
           (s->records_in.begin | s->records_in.end | s->records_out.begin | s->records_out.end) ==
               0;
}

static bool open_ciphers(struct loan *l)
{
    if (l->memory->uses_tls == 0) {
        return true;
    }
    if (l->cfg.cipher != NULL) {
        l->read_cipher = l->cfg.cipher->open(&l->memory->keys.read);
        l->write_cipher = l->cfg.cipher->open(&l->memory->keys.write);
    }
    return l->read_cipher != NULL && l->write_cipher != NULL;
}

/* A linger time would block the last close. A duct's socket already has this setting (duct_reset_on_close). */
static void release_resources(struct loan *l)
{
    const struct linger reset = {.l_onoff = 1};
    (void)setsockopt(l->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset); /* it may be no socket */
    close(l->fd);
    if (l->cfg.cipher != NULL) {
        l->cfg.cipher->close(l->read_cipher);
        l->cfg.cipher->close(l->write_cipher);
    }
    if (l->mapping != NULL) {
        CHECK(munmap(l->mapping, l->page_bytes + sizeof *l->memory) == 0);
    }
}

struct loan *loan_borrow(const struct loan_config *cfg, int socket_fd, int memory_fd)
{
    struct loan *l = xmalloc(sizeof *l);
    *l = (struct loan){.cfg = *cfg,
                       .fd = socket_fd,
                       .handles = 2,
                       .page_bytes = (size_t)sysconf(_SC_PAGESIZE),
                       .active_ms = uv_now(cfg->loop)};
    const bool usable = is_tcp(socket_fd) && map_memory(l, memory_fd) && read_state(l) &&
                        open_ciphers(l) && uv_poll_init(cfg->loop, &l->poll, socket_fd) == 0;
    close(memory_fd);
    if (!usable) {
        release_resources(l);
        free(l);
        return NULL;
    }
    CHECK(uv_timer_init(cfg->loop, &l->confirm) == 0);
    l->poll.data = l->confirm.data = l;
    l->ring_charge.account = l->unwritten_charge.account = cfg->account;
    duct_charge_set(&l->ring_charge, l->state.ring_bytes);
    send_confirmation(l); /* the client may have owed one */
    loan_writable(l);
    return l;
}

static void on_closed(uv_handle_t *handle)
{
    struct loan *l = handle->data;
    if (--l->handles == 0) {
        free(l->unwritten.data);
        free(l);
    }
}

void loan_return(struct loan *l)
{
    uint8_t frame[DUCT_FRAME_MAX] __attribute__((uninitialized));
    publish(l);
    l->memory->window = l->window;
    duct_charge_set(&l->ring_charge, 0);
    duct_charge_set(&l->unwritten_charge, 0);
    uv_close((uv_handle_t *)&l->poll, on_closed);
    uv_close((uv_handle_t *)&l->confirm, on_closed);
    release_resources(l);
    frame[0] = LOAN_RETURNED;
    l->cfg.to_client(l->cfg.data, blob_of(frame, 1));
    for (size_t at = 0; at < l->unwritten.len;) {
        const struct blob part = duct_ring_view(&l->unwritten, at, DUCT_DATA_MAX);
        frame[0] = 'D';
        put_position(frame + 1, l->state.written + at);
        memcpy(frame + DUCT_HEAD_BYTES, part.data, part.len);
        l->cfg.to_client(l->cfg.data, blob_of(frame, DUCT_HEAD_BYTES + part.len));
        at += part.len;
    }
}
