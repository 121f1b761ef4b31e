/* The clipboard of a Windows desktop: UTF-16, which either side says that it has, and gives when the other one asks. */
#include "desktop_worker/protocols/rdp.h"

#include <pthread.h>

#define CUT_MAX ((size_t)1 << 20)

/* Of rdp.own: the desktop asks for it in a thread of FreeRDP. */
static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;

static void add_unit(struct buf *b, uint32_t unit)
{
    const uint8_t two[] = {(uint8_t)unit, (uint8_t)(unit >> 8)};
    buf_add(b, two, sizeof two);
}

/* What is no UTF-8 is a question mark. Lines end as in Windows. */
static void to_16(struct blob text, struct buf *ret)
{
    for (size_t i = 0; i < text.len;) {
        const uint8_t c = text.data[i];
        const size_t len = c < 0x80             ? 1
                           : (c & 0xe0) == 0xc0 ? 2
                           : (c & 0xf0) == 0xe0 ? 3
                           : (c & 0xf8) == 0xf0 ? 4
                                                : 0;
        uint32_t v = len == 1 ? c : len == 0 ? '?' : c & (0x7fu >> len);
        bool good = len > 0 && i + len <= text.len;
        for (size_t k = 1; good && k < len; k++) {
            good = (text.data[i + k] & 0xc0) == 0x80;
            v = v << 6 | (text.data[i + k] & 0x3f);
        }
        const bool is_letter = v != 0 && v <= 0x10ffff && (v < 0xd800 || v > 0xdfff);
        v = good && is_letter ? v : '?';
        if (v == '\n') {
            add_unit(ret, '\r');
        }
        if (v >= 0x10000) {
            add_unit(ret, 0xd7c0 + (v >> 10));
            add_unit(ret, 0xdc00 | (v & 0x3ff));
        } else {
            add_unit(ret, v);
        }
        i += good ? len : 1;
    }
    add_unit(ret, 0);
}

static void add_8(struct buf *b, uint32_t v)
{
    const uint8_t out[] = {(uint8_t)(0xf0 | v >> 18), (uint8_t)(0x80 | (v >> 12 & 0x3f)),
                           (uint8_t)(0x80 | (v >> 6 & 0x3f)), (uint8_t)(0x80 | (v & 0x3f))};
    const uint8_t three = (uint8_t)(0xe0 | v >> 12), two = (uint8_t)(0xc0 | v >> 6),
                  one = (uint8_t)v;
    if (v < 0x80) {
        buf_add(b, &one, 1);
    } else if (v < 0x800) {
        buf_add(b, &two, 1);
        buf_add(b, out + 3, 1);
    } else if (v < 0x10000) {
        buf_add(b, &three, 1);
        buf_add(b, out + 2, 2);
    } else {
        buf_add(b, out, sizeof out);
    }
}

static void to_8(struct blob text, struct buf *ret)
{
    for (size_t i = 0; i + 1 < text.len; i += 2) {
        uint32_t v = (uint32_t)text.data[i] | (uint32_t)text.data[i + 1] << 8;
        if (v == 0) {
            return;
        }
        if ((v & 0xfc00) == 0xd800 && i + 3 < text.len && (text.data[i + 3] & 0xfc) == 0xdc) {
            v = 0x10000 + ((v & 0x3ff) << 10) +
                (((uint32_t)text.data[i + 3] & 3) << 8 | text.data[i + 2]);
            i += 2;
        }
        v = v >= 0xd800 && v <= 0xdfff ? '?' : v; /* half of a letter */
        if (v != '\r') {
            add_8(ret, v);
        }
    }
}

/* --- the desktop's --- */

static UINT on_formats(CliprdrClientContext *c, const CLIPRDR_FORMAT_LIST *l)
{
    const CLIPRDR_FORMAT_LIST_RESPONSE taken = {RDP_MESSAGE(CB_RESPONSE_OK, 0)};
    const CLIPRDR_FORMAT_DATA_REQUEST text = {.requestedFormatId = CF_UNICODETEXT};
    UINT rc = c->ClientFormatListResponse(c, &taken);
    for (UINT32 i = 0; i < l->numFormats; i++) {
        if (l->formats[i].formatId == CF_UNICODETEXT) {
            return c->ClientFormatDataRequest(c, &text);
        }
    }
    return rc;
}

static UINT on_text(CliprdrClientContext *c, const CLIPRDR_FORMAT_DATA_RESPONSE *m)
{
    const struct rdp *r = c->custom;
    struct buf text;
    buf_init(&text, CUT_MAX);
    if (RDP_FLAGS(m) == CB_RESPONSE_OK) {
        to_8(blob_of(m->requestedFormatData, RDP_LEN(m)), &text);
    }
    if (text.err != 0) {
        worker_say_clipboard(r->k, blob_of(NULL, CUT_MAX + 1));
    } else if (text.len > 0) {
        worker_say_clipboard(r->k, buf_blob(&text));
    }
    buf_wipe(&text);
    return CHANNEL_RC_OK;
}

/* --- ours --- */

static UINT offer(CliprdrClientContext *c)
{
    CLIPRDR_FORMAT text = {.formatId = CF_UNICODETEXT};
    const CLIPRDR_FORMAT_LIST l = {.numFormats = 1, .formats = &text};
    return c->ClientFormatList(c, &l);
}

static UINT on_ready(CliprdrClientContext *c, const CLIPRDR_MONITOR_READY *m)
{
    CLIPRDR_GENERAL_CAPABILITY_SET general = {CB_CAPSTYPE_GENERAL, CB_CAPSTYPE_GENERAL_LEN,
                                              CB_CAPS_VERSION_2, CB_USE_LONG_FORMAT_NAMES};
    const CLIPRDR_CAPABILITIES all = {.cCapabilitiesSets = 1,
                                      .capabilitySets = (CLIPRDR_CAPABILITY_SET *)&general};
    (void)m;
    UINT rc = c->ClientCapabilities(c, &all);
    return rc == CHANNEL_RC_OK ? offer(c) : rc;
}

static UINT on_asked(CliprdrClientContext *c, const CLIPRDR_FORMAT_DATA_REQUEST *m)
{
    struct rdp *r = c->custom;
    CHECK(pthread_mutex_lock(&turn) == 0);
    const CLIPRDR_FORMAT_DATA_RESPONSE answer = {RDP_MESSAGE(CB_RESPONSE_OK, (UINT32)r->own.len),
                                                 .requestedFormatData = r->own.data};
    (void)m;
    const UINT rc = c->ClientFormatDataResponse(c, &answer);
    r->given = true;
    CHECK(pthread_mutex_unlock(&turn) == 0);
    return rc;
}

static UINT on_noted(CliprdrClientContext *c, const CLIPRDR_FORMAT_LIST_RESPONSE *m)
{
    struct rdp *r = c->custom;
    (void)m;
    r->noted = true;
    return CHANNEL_RC_OK;
}

void rdp_cut_open(struct rdp *r, CliprdrClientContext *c)
{
    r->clipboard = c;
    buf_init(&r->own, 4 * CUT_MAX + 2);
    to_16(blob_of(NULL, 0), &r->own);
    c->custom = r;
    c->MonitorReady = on_ready;
    c->ServerFormatList = on_formats;
    c->ServerFormatListResponse = on_noted;
    c->ServerFormatDataRequest = on_asked;
    c->ServerFormatDataResponse = on_text;
}

void rdp_cut(struct rdp *r, struct blob text)
{
    if (r->clipboard != NULL) {
        CHECK(pthread_mutex_lock(&turn) == 0);
        buf_wipe(&r->own);
        to_16(text, &r->own);
        r->noted = r->given = false;
        CHECK(pthread_mutex_unlock(&turn) == 0);
        (void)offer(r->clipboard);
    }
}
