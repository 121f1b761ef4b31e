#include "wire/messages/access_msg.h"

#include <sys/stat.h>

MSG_DEFINE(access_ask, ACCESS_ASK_FIELDS)
MSG_DEFINE(access_bind, ACCESS_BIND_FIELDS)
MSG_DEFINE(access_request, ACCESS_REQUEST_FIELDS)
MSG_DEFINE(access_answer, ACCESS_ANSWER_FIELDS)
MSG_DEFINE(config_lease, CONFIG_LEASE_FIELDS)
MSG_DEFINE(lease_grant, LEASE_GRANT_FIELDS)
MSG_DEFINE(web_open, WEB_OPEN_FIELDS)

void access_socket_path(const char *data_dir, char out[ACCESS_SOCKET_MAX])
{
    struct stat st;
    bool shared = strcmp(data_dir, "/var/lib/rap") == 0 && stat("/run/rap", &st) == 0 &&
                  S_ISDIR(st.st_mode);
    (void)snprintf(out, ACCESS_SOCKET_MAX, "%s/use.sock", shared ? "/run/rap" : data_dir);
}
