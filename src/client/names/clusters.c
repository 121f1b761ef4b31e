#include "client/names/clusters.h"

#include "base/text.h"
#include "client/login/qualified_name.h"

static struct name_cluster *cluster_new(struct names *names, const struct whoami *who,
                                        const char *context)
{
    struct name_cluster *cluster = xcalloc(1, sizeof *cluster);
    *cluster = (struct name_cluster){.names = names,
                                     .who = who,
                                     .list_rc = who->device == NULL ? -ERR_NOT_LOGGED_IN
                                                                    : -ERR_TIMEOUT};
    text_copy(cluster->context, sizeof cluster->context, blob_str(context));
    return cluster;
}

struct name_cluster *name_clusters_new(struct names *names, const struct whoami *who,
                                       const char *context)
{
    struct context_names all;
    struct name_cluster *first = cluster_new(names, who, context);
    context_names(&all);
    for (size_t i = 0; i < all.count; i++) {
        (void)name_cluster_of_context(first, all.of[i]); /* a context without a key has no names */
    }
    return first;
}

void name_clusters_free(struct name_cluster *first)
{
    while (first != NULL) {
        struct name_cluster *next = first->next;
        if (first->access != NULL) {
            context_access_fini(first->access);
            free(first->access);
        }
        free(first);
        first = next;
    }
}

struct name_cluster *name_cluster_of_context(struct name_cluster *first, const char *context)
{
    struct name_cluster *last = first;
    while (strcmp(last->context, context) != 0 && last->next != NULL) {
        last = last->next;
    }
    if (strcmp(last->context, context) == 0) {
        return last;
    }
    struct context_access *access = xcalloc(1, sizeof *access);
    if (!context_access_init(access, context)) {
        free(access);
        return NULL;
    }
    last->next = cluster_new(first->names, &access->who, context);
    last->next->access = access;
    return last->next;
}

struct name_cluster *name_cluster_of_name(struct name_cluster *first, char *name)
{
    char *dot = strrchr(name, '.');
    if (dot == NULL || !context_for_label(dot + 1)) {
        return first;
    }
    *dot = '\0';
    return name_cluster_of_context(first, dot + 1);
}

bool name_cluster_prepare(struct name_cluster *cluster)
{
    return cluster->access != NULL ? context_access_prepare(cluster->access)
                                   : cluster->who->device != NULL;
}
