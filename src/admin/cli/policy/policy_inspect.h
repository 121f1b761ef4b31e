/* Tells a policy file from the other files of a repository by its content. */
#ifndef RAP_ADMIN_CLI_POLICY_INSPECT_H
#define RAP_ADMIN_CLI_POLICY_INSPECT_H

#include <stddef.h>

enum file_content { CONTENT_POLICY, CONTENT_OTHER, CONTENT_UNREADABLE };

/* CONTENT_UNREADABLE: the file cannot be read, or it is malformed and may be a policy. */
enum file_content policy_inspect_file(const char *path, size_t max_bytes);

#endif
