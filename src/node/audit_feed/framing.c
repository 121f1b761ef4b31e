#include "node/audit_feed/framing.h"

#include "base/clock.h"
#include "json/json.h"
#include "node/audit_feed/relp.h"
#include "wire/limits.h"
#include "wire/mp.h"

#define FACILITY_AUDIT 13
#define SEVERITY_WARNING 4
#define SEVERITY_NOTICE 5
#define SEVERITY_INFO 6

static void put_syslog_header(const char *cluster, struct blob event, struct buf *out)
{
    char type[64], time[CLOCK_TEXT_MAX];
    mp_find_str(event, "event_type", type, sizeof type);
    mp_find_str(event, "created_at", time, sizeof time);
    const bool refusal = strstr(type, "_denied") != NULL || strstr(type, "_refused") != NULL;
    const int severity = refusal                            ? SEVERITY_WARNING
                         : mp_find_bool(event, "high_risk") ? SEVERITY_NOTICE
                                                            : SEVERITY_INFO;
    buf_addf(out, "<%d>1 %s %s rap - %.32s - ", FACILITY_AUDIT * 8 + severity, time, cluster, type);
}

static void put_splunk_event(const char *cluster, struct blob event, struct blob json,
                             struct buf *out)
{
    char time[CLOCK_TEXT_MAX];
    int64_t time_ms = 0;
    mp_find_str(event, "created_at", time, sizeof time);
    buf_add_str(out, "{");
    if (clock_parse(time, &time_ms) == 0) {
        buf_addf(out, "\"time\":%lld.%03d,", (long long)(time_ms / 1000), (int)(time_ms % 1000));
    }
    buf_addf(out, "\"host\":\"%s\",\"source\":\"rap\",\"event\":", cluster);
    buf_add(out, json.data, json.len);
    buf_add_str(out, "}\n");
}

/* The entry has the time of delivery, because Loki refuses old entries, and a feed could then never catch up. */
static void put_loki_entry(uint32_t index, struct blob json, struct buf *out)
{
    buf_addf(out, "[\"%lld%06u\",\"", (long long)clock_wall_ms(), index);
    for (size_t i = 0; i < json.len; i++) { /* JSON text has no control characters. */
        if (json.data[i] == '"' || json.data[i] == '\\') {
            buf_add_str(out, "\\");
        }
        buf_add(out, &json.data[i], 1);
    }
    buf_add_str(out, "\"]");
}

static void put_frame(const struct feed_encoding *e, uint32_t index, struct blob event,
                      struct blob message, struct buf *out)
{
    switch (e->framing) {
        case FEED_OCTET_COUNTING:
            buf_addf(out, "%zu ", message.len);
            buf_add(out, message.data, message.len);
            break;
        case FEED_NEWLINE:
            buf_add(out, message.data, message.len);
            buf_add_str(out, "\n");
            break;
        case FEED_RELP_FRAMES:
            relp_put_message(index, message, out);
            break;
        case FEED_JSON_ARRAY:
            buf_add_str(out, index == 0 ? "" : ",");
            buf_add(out, message.data, message.len);
            break;
        case FEED_SPLUNK_HEC:
            put_splunk_event(e->cluster, event, message, out);
            break;
        case FEED_LOKI:
            buf_add_str(out, index == 0 ? "" : ",");
            put_loki_entry(index, message, out);
            break;
    }
}

static int put_frames(const struct feed_encoding *e, struct blob events, struct buf *out)
{
    struct mp_reader r;
    int rc = 0;
    AUTO_BUF(message, JSON_TEXT_MAX);
    mp_reader_init(&r, events);
    const uint32_t count = mp_get_array(&r, PAGE_MAX);
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        const struct blob event = mp_skip(&r);
        buf_clear(&message);
        if (e->syslog) {
            put_syslog_header(e->cluster, event, &message);
        }
        rc = json_from_doc(event, 0, &message);
        put_frame(e, i, event, buf_blob(&message), out);
    }
    return rc != 0 ? rc : r.err;
}

int feed_encode(const struct feed_encoding *e, struct blob events, struct buf *out,
                struct errmsg *em)
{
    const char *end = "";
    if (e->framing == FEED_JSON_ARRAY) {
        buf_add_str(out, "[");
        end = "]";
    } else if (e->framing == FEED_LOKI) {
        buf_addf(out, "{\"streams\":[{\"stream\":{\"job\":\"rap\",\"cluster\":\"%s\"},\"values\":[",
                 e->cluster);
        end = "]}]}";
    }
    const int rc = put_frames(e, events, out);
    buf_add_str(out, end);
    return rc != 0 || out->err != 0 ? errmsg_set(em, -ERR_MALFORMED, "cannot encode the events")
                                    : 0;
}

const char *feed_content_type(enum feed_framing framing)
{
    return framing == FEED_NEWLINE ? "application/x-ndjson" : "application/json";
}
