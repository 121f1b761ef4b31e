/* The rdp-worker: what differs between FreeRDP 2 (Debian 12) and 3 (Debian 13) is here. */
#ifndef RAP_WORKER_KIND_RDP_H
#define RAP_WORKER_KIND_RDP_H

#include "desktop_worker/worker.h"

#include <freerdp/client/cliprdr.h>
#include <freerdp/client/disp.h>
#include <freerdp/freerdp.h>
#include <freerdp/version.h>

#if FREERDP_VERSION_MAJOR >= 3
#define RDP_CONST_EVENT const
#define RDP_POINTER rdpPointer *
#define RDP_MESSAGE(flags, len) .common = {.msgFlags = (flags), .dataLen = (len)}
#define RDP_FLAGS(m) ((m)->common.msgFlags)
#define RDP_LEN(m) ((m)->common.dataLen)
#define rdp_is_over(i) freerdp_shall_disconnect_context((i)->context)
#else
#define RDP_CONST_EVENT
#define RDP_POINTER const rdpPointer *
#define RDP_MESSAGE(flags, len) .msgFlags = (flags), .dataLen = (len)
#define RDP_FLAGS(m) ((m)->msgFlags)
#define RDP_LEN(m) ((m)->dataLen)
#define rdp_is_over(i) freerdp_shall_disconnect(i)
#endif

struct rdp {
    rdpContext context; /* first: FreeRDP makes this */
    struct worker *k;
    DispClientContext *display;
    _Atomic bool takes_sizes; /* the desktop has said so, to a thread of FreeRDP */
    bool sized;               /* it was told the page's since */
    CliprdrClientContext *clipboard;
    struct buf own;            /* our clipboard, UTF-16, until the desktop asks for it */
    _Atomic bool noted, given; /* the desktop knows of that one; it has it */
};

/* rdp_cut.c */
void rdp_cut_open(struct rdp *r, CliprdrClientContext *c);
void rdp_cut(struct rdp *r, struct blob text);

#endif
