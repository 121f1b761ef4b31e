/* A PKCS#11 module that passes every call to SoftHSM, and adds the faults that SoftHSM cannot produce.
 *
 *   TOKEN_REMOVED_AT=N   the token is removed during signature N of this process
 *   TOKEN_CORRUPT_AT=N   signature N has a wrong bit
 *   TOKEN_LOCKED=1       the PIN is locked
 *
 * Each failed login prints a line to standard error. */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>

static CK_FUNCTION_LIST *real;

static long setting(const char *name)
{
    const char *value = getenv(name);
    return value == NULL ? 0 : strtol(value, NULL, 10);
}

static CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG len)
{
    const CK_RV rv = setting("TOKEN_LOCKED") ? CKR_PIN_LOCKED
                                             : real->C_Login(session, user, pin, len);
    if (rv != CKR_OK) {
        (void)fputs("tokenfault: failed login\n", stderr);
    }
    return rv;
}

/* The count is in the environment, because the module is unloaded between signatures. */
static long count_signature(void)
{
    char text[24];
    const long count = setting("TOKEN_SIGNATURES") + 1;
    (void)snprintf(text, sizeof text, "%ld", count);
    (void)setenv("TOKEN_SIGNATURES", text, 1);
    return count;
}

static CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG len, CK_BYTE *out,
                  CK_ULONG *out_len)
{
    const CK_RV rv = real->C_Sign(session, data, len, out, out_len);
    if (rv != CKR_OK || out == NULL) {
        return rv;
    }
    const long count = count_signature();
    if (count == setting("TOKEN_CORRUPT_AT")) {
        out[0] ^= 1;
    }
    return count == setting("TOKEN_REMOVED_AT") ? CKR_DEVICE_REMOVED : CKR_OK;
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
    static CK_FUNCTION_LIST own;
    CK_C_GetFunctionList get = NULL;
    void *softhsm = dlopen("/usr/lib/softhsm/libsofthsm2.so", RTLD_NOW);
    if (softhsm != NULL) {
        *(void **)&get = dlsym(softhsm, "C_GetFunctionList");
    }
    if (get == NULL || get(&real) != CKR_OK) {
        return CKR_GENERAL_ERROR;
    }
    own = *real;
    own.C_Login = login;
    own.C_Sign = sign;
    *function_list = &own;
    return CKR_OK;
}
