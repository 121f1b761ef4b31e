#include "fuzz/fuzz.h"

#include "wire/messages/authority_facts.h"

/* The input is the name of a provider, a line break and the duties that an authority reports. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *name = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    char *duties = strchr(name, '\n');
    if (duties != NULL && memchr(name, ';', (size_t)(duties - name)) == NULL) {
        *duties++ = '\0';
        char *all = xasprintf(";%s", duties), *one = xasprintf(";" DUTY_SSO "%s;", name);
        CHECK(authority_duties_contain(duties, DUTY_SSO, name) == (strstr(all, one) != NULL));
        free(one);
        free(all);
    }
    free(name);
    return 0;
}
