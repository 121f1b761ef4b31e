/* The HTTPS addresses at which a node reaches an authority when UDP fails. A list is "HOST:PORT,HOST:PORT". An address
 * is only a hint, because the server must still prove that it belongs to the cluster. */
#ifndef RAP_WIRE_HTTP_FALLBACK_ADDRESSES_H
#define RAP_WIRE_HTTP_FALLBACK_ADDRESSES_H

#include "base/buf.h"
#include "base/err.h"

#define FALLBACK_LIST_BYTES 2048
#define FALLBACK_VARIABLE "RAP_HTTPS_FALLBACK" /* the setting https-fallback of a client */

enum fallback_mode { FALLBACK_AUTO, FALLBACK_OFF, FALLBACK_LISTED, FALLBACK_ALWAYS };

/* Parses the setting https-fallback: "auto", "off", or a list of https://HOST[:PORT][/] or HOST:PORT. "always" may stand
 * alone or begin the list. -ERR_INVALID. */
int fallback_parse(const char *text, enum fallback_mode *ret_mode, char ret[FALLBACK_LIST_BYTES],
                   struct errmsg *em);
/* Whether the setting, which may be NULL, says "always". */
bool fallback_is_forced(const char *text);

/* Appends an address, unless the list has it or is full. Invalid, wildcard and loopback addresses are left out. */
void fallback_add(char list[FALLBACK_LIST_BYTES], struct blob address);

/* Appends each host of `authorities`, which is a list of UDP addresses, with port 443. If the list was empty, it also
 * appends them with the manual's API port, 7443. */
void fallback_add_defaults(char list[FALLBACK_LIST_BYTES], const char *authorities);

/* Whether fallback_add_defaults finds every address of `list` from the authorities alone. */
bool fallback_is_default(const char *list, const char *authorities);

/* Takes the next address off a list. Returns false at the end. */
bool fallback_next(const char **rest, struct blob *ret);

#endif
