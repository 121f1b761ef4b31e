#include "net_helper/dns/resolved.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define TIME_LIMIT_S 7 /* the client waits for 10 s */
#define WORDS_MAX (3 + SPLIT_DNS_SUBNET_SEARCH_MAX + SPLIT_DNS_DOMAINS_MAX + 2)

static char configured[SPLIT_DNS_TEXT_MAX_BYTES + 1];
static time_t deadline;

/* Looks for the stub listener, because a resolved in another network namespace numbers its devices differently. */
static bool resolved_is_running(void)
{
    char line[256], stub[32];
    bool found = false;
    if (access("/run/systemd/resolve/io.systemd.Resolve", F_OK) != 0) {
        return false;
    }
    (void)snprintf(stub, sizeof stub, ": %08X:0035 ", htonl(0x7f000035));
    FILE *f = fopen("/proc/net/udp", "re");
    if (f == NULL) {
        return false;
    }
    while (!found && fgets(line, sizeof line, f) != NULL) {
        found = strstr(line, stub) != NULL;
    }
    (void)fclose(f);
    return found;
}

static time_t now_s(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec;
}

static bool run(char *const *words)
{
    int status = 1;
    const time_t left_s = deadline - now_s();
    const pid_t pid = left_s > 0 ? fork() : -1;
    if (pid == 0) {
        const int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (null >= 0 &&
            dup2(null, STDIN_FILENO) >= 0) { /* standard input is the client's socket */
            (void)alarm((unsigned)left_s);
            (void)execvp(words[0], words);
        }
        _exit(127);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* resolved rewrites resolv.conf only when a domain is added or removed, and not when one starts or stops being a search
 * domain. A change therefore passes through a list with one more domain. `end` is the list's terminating NULL. */
static bool run_set_domains(char **words, char **end)
{
    *end = "~rap.invalid";
    const bool done = configured[0] == '\0' || run(words);
    *end = NULL;
    return done && run(words);
}

static bool set_link(char *device, struct split_dns *dns)
{
    char servers[SPLIT_DNS_SERVERS_MAX][INET_ADDRSTRLEN];
    char domains[SPLIT_DNS_DOMAINS_MAX][SPLIT_DNS_NAME_MAX_BYTES + 2];
    char *set_servers[WORDS_MAX] = {"resolvectl", "dns", device};
    char *set_domains[WORDS_MAX] = {"resolvectl", "domain", device};
    for (size_t i = 0; i < dns->server_count; i++) {
        (void)inet_ntop(AF_INET, &(struct in_addr){htonl(dns->servers[i])}, servers[i],
                        sizeof servers[i]);
        set_servers[3 + i] = servers[i];
    }
    /* resolved also routes the names of a search domain to the link. "~" marks a domain that it only routes. */
    char **word = set_domains + 3;
    for (size_t i = 0; i < dns->subnet_search_count; i++) {
        *word++ = dns->subnet_search[i].text;
    }
    for (size_t i = 0; i < dns->domain_count; i++) {
        if (!split_dns_has_name(dns->subnet_search, dns->subnet_search_count,
                                dns->domains[i].text)) {
            (void)snprintf(domains[i], sizeof domains[i], "~%s", dns->domains[i].text);
            *word++ = domains[i];
        }
    }
    /* The servers come last, so that they never receive other names. */
    return run((char *[]){"resolvectl", "default-route", device, "no", NULL}) &&
           run((char *[]){"resolvectl", "dnsovertls", device, "no", NULL}) &&
           run((char *[]){"resolvectl", "dnssec", device, "no", NULL}) &&
           run_set_domains(set_domains, word) && run(set_servers);
}

bool resolved_configure(char *device, const struct split_dns *dns)
{
    char wanted[sizeof configured];
    struct split_dns link = *dns;
    link.exempt_count = link.search_count = 0;
    split_dns_format(&link, wanted);
    if (strcmp(wanted, configured) == 0 || !resolved_is_running()) {
        return true;
    }
    deadline = now_s() + TIME_LIMIT_S;
    const bool done = dns->domain_count > 0 ? set_link(device, &link)
                                            : run((char *[]){"resolvectl", "revert", device, NULL});
    (void)snprintf(configured, sizeof configured, "%s", done ? wanted : "?");
    return done;
}
