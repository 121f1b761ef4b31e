#include "net_helper/wireguard.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define DEVICES 16
#define WAIT_MS 3000

static pid_t programs[DEVICES]; /* wireguard-go, by the number of its device */
static uint32_t addresses[DEVICES];

static unsigned number_of(const char *device)
{
    return (unsigned)strtoul(device + strlen(LINKS_PEER), NULL, 10);
}

static pid_t run(int in, int out, char *const *words)
{
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        int null = open("/dev/null", O_RDWR);
        if (null < 0) {
            _exit(127);
        }
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)dup2(in < 0 ? null : in, 0);
        (void)dup2(null, 1);
        (void)dup2(out < 0 ? null : out, 2);
        (void)setenv("WG_ENDPOINT_RESOLUTION_RETRIES", "0", 1);
        if (getppid() == parent) {
            (void)execvp(words[0], words);
        }
        _exit(127);
    }
    return pid;
}

/* 0; what the program said is the reason. */
static int configure(char *device, const char *conf, char *ret_why, size_t size)
{
    char *words[] = {"wg", "setconf", device, "/dev/stdin", NULL};
    int in[2], out[2], status = 1;
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) {
        return errno;
    }
    pid_t pid = run(in[0], out[1], words);
    (void)close(in[0]);
    (void)close(out[1]);
    (void)!write(in[1], conf, strlen(conf));
    (void)close(in[1]);
    ssize_t n = read(out[0], ret_why, size - 1);
    ret_why[n < 0 ? 0 : n] = '\0';
    ret_why[strcspn(ret_why, "\n")] = '\0';
    (void)close(out[0]);
    (void)waitpid(pid, &status, 0);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 127) {
        (void)snprintf(ret_why, size, "the wg program is missing: install wireguard-tools");
    }
    return status;
}

static int make(unsigned number, char *device)
{
    char *words[] = {"wireguard-go", "-f", device, NULL};
    int rc = links_add(device, "wireguard");
    if (rc != -EOPNOTSUPP) {
        return rc;
    }
    programs[number] = run(-1, -1, words);
    for (int i = 0; i < WAIT_MS / 20; i++) {
        char path[64];
        (void)snprintf(path, sizeof path, "/var/run/wireguard/%s.sock", device);
        if (access(path, F_OK) == 0) {
            return 0;
        }
        if (waitpid(programs[number], NULL, WNOHANG) != 0) {
            programs[number] = 0;
            return -EOPNOTSUPP;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    return -ETIMEDOUT;
}

static int set_mtu(const char *device, const char *conf)
{
    static const char line[] = "\n# MTU = ";
    const char *at = strstr(conf, line);
    return at == NULL ? 0 : links_mtu(device, (uint32_t)strtoul(at + strlen(line), NULL, 10));
}

bool wireguard_begin(const char *conf, uint32_t address, struct cidr network,
                     char ret_device[IF_NAMESIZE], char *ret_why, size_t size)
{
    unsigned number = 0;
    int rc = -EEXIST;
    for (; number < DEVICES && rc == -EEXIST; number++) {
        (void)snprintf(ret_device, IF_NAMESIZE, LINKS_PEER "%u", number);
        rc = programs[number] != 0 ? -EEXIST : make(number, ret_device);
    }
    if (rc != 0) {
        (void)snprintf(
            ret_why, size, "%s",
            rc == -EOPNOTSUPP
                ? "this kernel does not support WireGuard, and the wireguard-go program is missing"
                : strerror(-rc));
        wireguard_end(ret_device);
        return false;
    }
    if (configure(ret_device, conf, ret_why, size) != 0) {
        wireguard_end(ret_device);
        return false;
    }
    addresses[number_of(ret_device)] = address;
    rc = links_address(ret_device, address, 32, 0);
    rc = rc != 0 ? rc : set_mtu(ret_device, conf);
    rc = rc != 0 ? rc : links_up(ret_device);
    rc = rc != 0 ? rc : links_route(ret_device, network);
    if (rc != 0) {
        (void)snprintf(ret_why, size, "%s", strerror(-rc));
        wireguard_end(ret_device);
    }
    return rc == 0;
}

bool wireguard_mend(const char *device, struct cidr network)
{
    links_address_mend(device, addresses[number_of(device)]);
    return links_mend(device, links_index(device), network);
}

void wireguard_end(const char *device)
{
    const unsigned number = number_of(device);
    if (number < DEVICES && programs[number] > 0) {
        (void)kill(programs[number], SIGKILL);
        (void)waitpid(programs[number], NULL, 0);
        programs[number] = 0;
        char path[64];
        (void)snprintf(path, sizeof path, "/var/run/wireguard/%s.sock", device);
        (void)unlink(path);
    } else {
        (void)links_delete(device);
    }
}

void wireguard_tidy(void)
{
    char device[IF_NAMESIZE];
    for (unsigned i = 0; i < DEVICES; i++) {
        (void)snprintf(device, sizeof device, LINKS_PEER "%u", i);
        (void)links_delete(device);
    }
}
