#include "wire/member_fault.h"

#define FAULT_NOTICE_KIND '!'

static const char *const member_fault_names[] = {
    [MEMBER_FAULT_NONE] = "",
    [MEMBER_FAULT_UNREACHABLE] = "target_unreachable",
    [MEMBER_FAULT_UNRESPONSIVE] = "target_unresponsive",
    [MEMBER_FAULT_SECRET] = "secret_unusable",
    [MEMBER_FAULT_TLS] = "tls_failed",
    [MEMBER_FAULT_CREDENTIAL] = "credential_rejected",
    [MEMBER_FAULT_RECORDING] = "recording_failed",
    [MEMBER_FAULT_BUSY] = "node_busy",
    [MEMBER_FAULT_UNABLE] = "node_unable",
};

const char *member_fault_name(enum member_fault fault)
{
    return member_fault_names[fault];
}

enum member_fault member_fault_from_wire(uint64_t number)
{
    return number < ARRAY_SIZE(member_fault_names) ? (enum member_fault)number
                                                   : MEMBER_FAULT_UNABLE;
}

struct blob member_fault_put_notice(enum member_fault fault, uint8_t out[MEMBER_FAULT_NOTICE_BYTES])
{
    out[0] = FAULT_NOTICE_KIND;
    out[1] = (uint8_t)fault;
    return blob_of(out, MEMBER_FAULT_NOTICE_BYTES);
}

enum member_fault member_fault_of_notice(struct blob frame)
{
    return frame.len == MEMBER_FAULT_NOTICE_BYTES && frame.data[0] == FAULT_NOTICE_KIND
               ? member_fault_from_wire(frame.data[1])
               : MEMBER_FAULT_NONE;
}
