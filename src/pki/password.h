/* How older protocols prove that somebody knows a password, for nodes that sign in at services in a person's place. None
 * of it protects anything of the cluster. */
#ifndef RAP_PKI_PASSWORD_H
#define RAP_PKI_PASSWORD_H

#include "base/base.h"

#define PASSWORD_VNC_BYTES 16
/* RFC 6143 section 7.2.2: the challenge under DES; the key is the password's first eight bytes, each with its bits
 * reversed. */
void password_vnc(struct blob password, const uint8_t challenge[PASSWORD_VNC_BYTES],
                  uint8_t out[PASSWORD_VNC_BYTES]);

/* PostgreSQL's "md5": 35 characters and a NUL. */
#define PASSWORD_MD5_TEXT 36
void password_md5(struct blob user, struct blob password, struct blob salt,
                  char out[PASSWORD_MD5_TEXT]);

/* The proof of MySQL's mysql_native_password, or of caching_sha2_password. Returns its length. */
#define PASSWORD_MYSQL_NONCE_BYTES 20
#define PASSWORD_MYSQL_PROOF_MAX 32
size_t password_mysql(struct blob password, const uint8_t nonce[PASSWORD_MYSQL_NONCE_BYTES],
                      bool sha2, uint8_t out[PASSWORD_MYSQL_PROOF_MAX]);

/* PBKDF2 with HMAC-SHA-256, as SCRAM has it. */
void password_stretch(struct blob password, struct blob salt, int rounds, uint8_t out[32]);

#endif
