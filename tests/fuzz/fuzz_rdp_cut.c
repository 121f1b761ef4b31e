/* The clipboard of a Windows desktop whose server says whatever it likes, and of a page that does so: text stays text. */
#include "base/text.h"
#include "fuzz/fuzz.h"
#include "desktop_worker/protocols/rdp.h"

void worker_say_clipboard(struct worker *k, struct blob text)
{
    CHECK(k == NULL && text.len > 0 && text.len <= 1u << 20);
    CHECK(text_is_utf8((const char *)text.data, text.len));
}

static UINT on_capabilities(CliprdrClientContext *c, const CLIPRDR_CAPABILITIES *m)
{
    CHECK(c != NULL && m->cCapabilitiesSets == 1);
    return CHANNEL_RC_OK;
}

static UINT on_offer(CliprdrClientContext *c, const CLIPRDR_FORMAT_LIST *m)
{
    CHECK(c != NULL && m->numFormats == 1);
    return CHANNEL_RC_OK;
}

static UINT on_taken(CliprdrClientContext *c, const CLIPRDR_FORMAT_LIST_RESPONSE *m)
{
    CHECK(c != NULL && m != NULL);
    return CHANNEL_RC_OK;
}

static UINT on_request(CliprdrClientContext *c, const CLIPRDR_FORMAT_DATA_REQUEST *m)
{
    CHECK(c != NULL && m->requestedFormatId == CF_UNICODETEXT);
    return CHANNEL_RC_OK;
}

/* What the page gave comes back as it went, but for what no text is. */
static UINT on_answer(CliprdrClientContext *c, const CLIPRDR_FORMAT_DATA_RESPONSE *m)
{
    const size_t len = RDP_LEN(m);
    CHECK(len >= 2 && len % 2 == 0 && m->requestedFormatData[len - 1] == 0 &&
          m->requestedFormatData[len - 2] == 0);
    return c->ServerFormatDataResponse(c, m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    CliprdrClientContext c = {.ClientCapabilities = on_capabilities,
                              .ClientFormatList = on_offer,
                              .ClientFormatListResponse = on_taken,
                              .ClientFormatDataRequest = on_request,
                              .ClientFormatDataResponse = on_answer};
    static struct rdp r;
    CLIPRDR_FORMAT formats[] = {{.formatId = size > 0 ? data[0] : 0}, {.formatId = CF_UNICODETEXT}};
    const CLIPRDR_FORMAT_LIST list = {.numFormats = 1 + size % 2, .formats = formats};
    const CLIPRDR_FORMAT_DATA_RESPONSE said = {RDP_MESSAGE(CB_RESPONSE_OK, (UINT32)size),
                                               .requestedFormatData = data};
    const CLIPRDR_FORMAT_DATA_REQUEST wants = {.requestedFormatId = CF_UNICODETEXT};
    const CLIPRDR_MONITOR_READY ready = {RDP_MESSAGE(0, 0)};
    r = (struct rdp){.clipboard = NULL};
    rdp_cut_open(&r, &c);
    CHECK(c.MonitorReady(&c, &ready) == CHANNEL_RC_OK);
    CHECK(c.ServerFormatList(&c, &list) == CHANNEL_RC_OK);
    CHECK(c.ServerFormatDataResponse(&c, &said) == CHANNEL_RC_OK);
    CHECK(c.ServerFormatDataRequest(&c, &wants) == CHANNEL_RC_OK);
    rdp_cut(&r, blob_of(data, size));
    CHECK(c.ServerFormatDataRequest(&c, &wants) == CHANNEL_RC_OK);
    buf_wipe(&r.own);
    return 0;
}
