/* Open TCP connections go on by another node, also those that only receive: their last word is said again there, so that its
 * firewall knows them before the other end speaks. Pure. */
#ifndef RAP_ADMIN_USE_ACKS_H
#define RAP_ADMIN_USE_ACKS_H

#include "vpn/packets.h"

#define ACKS_MAX 4096 /* places; when more than half are taken, connections that are silent may lose theirs */
#define ACK_BYTES (PACKETS_VNET + 40)
#define ACK6_BYTES (PACKETS_VNET + 60)

struct acks {
    uint64_t notes;
    struct ack {
        uint64_t noted; /* as which of them; 0: the place is free */
        bool used;      /* it is said again */
        bool open;      /* this host has not closed it; one that it has may still receive */
        uint8_t len;    /* ACK_BYTES for IPv4, or ACK6_BYTES */
        uint8_t packet[ACK6_BYTES]; /* an acknowledgement without options or data */
    } of[ACKS_MAX];
};
/* A packet goes out. */
void acks_note(struct acks *a, struct blob vnet_and_packet);

#endif
