/* The reads of a user's own WireGuard devices, and of the gateways. */
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/api/call_impl.h"

static int put_answer(struct pending_call *pc, struct mp_writer *w, struct errmsg *em)
{
    const struct wireguard_owner owner = {pc->who.user, pc->who.reach};
    struct db *db = state_db(pc->a);
    const unsigned level = fsm_level(pc->a->fsm);
    char name[128], id[UUID_TEXT_MAX];
    if (strcmp(pc->method, "device.gateways") == 0) {
        return wireguard_gateways_put(db, level, &owner, authority_now_ms(pc->a), w);
    }
    if (pc->who.user[0] == '\0') {
        return errmsg_set(em, -ERR_DENIED,
                          "WireGuard devices belong to a user; run `rap login` first, or run `rap "
                          "device list` to see all devices");
    }
    if (strcmp(pc->method, "device.mine") == 0) {
        return wireguard_devices_put(db, level, &owner, authority_now_ms(pc->a), w);
    }
    mp_find_str(buf_blob(&pc->args), "id", name, sizeof name);
    int rc = wireguard_device_find(db, &owner, blob_str(name), id);
    if (rc == 0) {
        rc = errmsg_set(
            em, -ERR_NOT_FOUND,
            "you have no WireGuard device with this name: see `rap device wireguard list`");
        errmsg_set_reason(em, "wireguard_device_not_found");
    }
    return rc < 0 ? rc : wireguard_device_put(db, level, id, authority_now_ms(pc->a), w);
}

static void answer(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    AUTO_BUF(body, CALL_DOC_MAX);
    mp_writer_init(&w, &body);
    const int rc = put_answer(pc, &w, &em);
    call_answer_state(pc, rc, buf_blob(&body), &em);
}

void call_device_mine(struct pending_call *pc)
{
    answer(pc);
}

void call_device_config(struct pending_call *pc)
{
    answer(pc);
}

void call_device_gateways(struct pending_call *pc)
{
    answer(pc);
}
