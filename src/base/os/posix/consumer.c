/* A duplicate of the descriptor, or a poll that blocks, would keep the pipe open and hide the end of the output from the consumer.
 * So the thread checks the process's own descriptor at intervals. */
#include "base/os/consumer.h"

#include "base/clock.h"
#include "base/os/posix/support.h"
#include "base/thread.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONSUMER_STOP_MS 2000

static atomic_int consumer_fd = -1;
static atomic_bool consumer_gone;
static struct stat consumer_file;

static bool consumer_has_closed(int fd)
{
    struct stat st;
    struct pollfd p = {.fd = fd, .events = POLLOUT}; /* macOS reports nothing without an event. */
    if (poll(&p, 1, 0) != 1 || (p.revents & (POLLERR | POLLHUP)) == 0) {
        return false;
    }
    /* A loop may have closed the descriptor, and its number may belong to another file by now. */
    return fstat(fd, &st) == 0 && st.st_dev == consumer_file.st_dev &&
           st.st_ino == consumer_file.st_ino && consumer_fd == fd;
}

static void *consumer_thread(void *arg)
{
    (void)arg;
    int fd;
    while ((fd = consumer_fd) >= 0 && !consumer_has_closed(fd)) {
        clock_pause_ms(CONSUMER_CHECK_MS);
    }
    if (fd < 0) {
        return NULL;
    }
    consumer_gone = true;
    clock_pause_ms(CONSUMER_GRACE_MS);
    if (consumer_fd < 0) { /* A program has started in the meantime. */
        return NULL;
    }
    (void)kill(getpid(), SIGTERM);
    clock_pause_ms(CONSUMER_STOP_MS);
    _exit(EXIT_FAILURE);
}

void consumer_watch(void)
{
    if (fstat(STDOUT_FILENO, &consumer_file) == 0 &&
        (S_ISFIFO(consumer_file.st_mode) || S_ISSOCK(consumer_file.st_mode))) {
        consumer_fd = STDOUT_FILENO;
        (void)pthread_detach(thread_start(consumer_thread, NULL));
    }
}

void posix_consumer_moved(int fd)
{
    (void)atomic_compare_exchange_strong(&consumer_fd, &(int){STDOUT_FILENO}, fd);
}

void consumer_unwatch(void)
{
    consumer_fd = -1;
}

bool consumer_is_gone(void)
{
    return consumer_gone;
}
