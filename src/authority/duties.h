/* The duties for which every authority needs files of its own. The node looks for the files, and reports the result as a fact
 * (wire/messages/authority_facts.h). api/single_points.c implements this. */
#ifndef RAP_AUTHORITY_DUTIES_H
#define RAP_AUTHORITY_DUTIES_H

struct authority;

struct duty_visitor {
    void *data;
    /* An identity provider, which may have a client secret. */
    void (*provider)(void *data, const char *id, const char *name);
    /* credential and token are as stored, and may be "". */
    void (*feed)(void *data, const char *name, const char *credential, const char *token);
    /* paths: the files that the connection string specifies, NULL-terminated. */
    void (*mirror)(void *data, const char *const *paths);
};

void authority_visit_duties(struct authority *a, const struct duty_visitor *v);

#endif
