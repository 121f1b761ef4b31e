#include "admin/cli/out_load.h"

bool out_has_number(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) == MP_UINT;
}

static void add_number(struct blob load, const char *key, const char *unit, struct buf *out)
{
    if (out_has_number(load, key)) {
        buf_addf(out, "%lld%s", (long long)mp_find_int(load, key), unit);
    } else {
        buf_add_str(out, "unknown");
    }
}

static void add_bytes(int64_t bytes, struct buf *out)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    double value = (double)bytes;
    size_t unit = 0;
    for (; value >= 999.5 && unit + 1 < ARRAY_SIZE(units); unit++) {
        value /= 1000;
    }
    buf_addf(out, "%.*f %s", unit > 0 && value < 9.95 ? 1 : 0, value, units[unit]);
}

void out_load_cpu(struct blob load, struct buf *out)
{
    add_number(load, "cpu_percent", "%", out);
}

void out_load_memory(struct blob load, struct buf *out)
{
    const int64_t total = mp_find_int(load, "memory_bytes");
    if (total > 0) {
        buf_addf(out, "%.0f%%",
                 100 * (double)mp_find_int(load, "memory_used_bytes") / (double)total);
    } else {
        buf_add_str(out, "unknown");
    }
}

void out_load_connections(struct blob load, struct buf *out)
{
    add_number(load, "connections", "", out);
}

void out_load_traffic(struct blob load, struct buf *out)
{
    if (!out_has_number(load, "received_bytes_per_second")) {
        buf_add_str(out, "unknown");
        return;
    }
    add_bytes(mp_find_int(load, "received_bytes_per_second"), out);
    buf_add_str(out, "/s in, ");
    add_bytes(mp_find_int(load, "sent_bytes_per_second"), out);
    buf_add_str(out, "/s out");
}

void out_load(struct blob load, struct buf *out)
{
    if (!out_has_number(load, "connections")) {
        buf_add_str(out, "unknown");
        return;
    }
    buf_add_str(out, "CPU ");
    out_load_cpu(load, out);
    buf_add_str(out, ", memory ");
    out_load_memory(load, out);
    buf_add_str(out, ", connections ");
    out_load_connections(load, out);
    buf_add_str(out, ", traffic ");
    out_load_traffic(load, out);
}
