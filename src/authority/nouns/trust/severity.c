/* How bad it is that a certificate ends. */
#include "authority/nouns/trust/severity.h"

const char *expiry_severity(enum pki_cert_kind kind, int64_t not_before_ms, int64_t not_after_ms,
                            int64_t now_ms)
{
    /* Parts of the whole life that are left. A root's is long: a year and a quarter of one. A CA
     * is renewed by hand: three months and one. A leaf renews itself when a third is left: who is
     * below a quarter has failed at it. */
    static const struct {
        int64_t warning, critical;
    } parts[] = {[PKI_ROOT] = {10, 40}, [PKI_ISSUER] = {4, 12}, [PKI_LEAF] = {4, 10}};
    int64_t life = not_after_ms - not_before_ms;
    int64_t left = not_after_ms - now_ms;
    if (left <= 0) {
        return "expired";
    }
    return left < life / parts[kind].critical  ? "critical"
           : left < life / parts[kind].warning ? "warning"
                                               : "ok";
}
