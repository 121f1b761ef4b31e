/* Runs the handshake threads on the loop's thread, so that events have a fixed order. The function of such a thread
 * keeps no state on its stack while it waits. It can therefore be left where it would wait, and be called again. */
#include "fuzz/support/quic/parts.h"

#include "base/thread.h"

#include <setjmp.h>

WRAPPED(thread_start);
WRAPPED(thread_give_way);
WRAPPED(thread_pause);
WRAPPED(pthread_cond_wait);
WRAPPED(pthread_join);

static void *(*thread_function)(void *arg);
static _Thread_local bool is_inline;
static jmp_buf out_of_work;

void inline_thread_run(struct fabric *f)
{
    if (thread_function == NULL || f->closing) {
        return;
    }
    is_inline = true;
    if (setjmp(out_of_work) == 0) {
        (void)thread_function(f->handshakes);
    }
    is_inline = false;
}

pthread_t __wrap_thread_start(void *(*fn)(void *arg), void *arg)
{
    for (unsigned i = 0; i < HOST_COUNT; i++) {
        if (world.hosts[i].fabric != NULL && world.hosts[i].fabric->handshakes == arg) {
            thread_function = fn;
            return pthread_self();
        }
    }
    return __real_thread_start(fn, arg);
}

int __wrap_pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    if (!is_inline) {
        return __real_pthread_cond_wait(condition, mutex);
    }
    CHECK(pthread_mutex_unlock(mutex) == 0);
    longjmp(out_of_work, 1);
}

int __wrap_pthread_join(pthread_t thread, void **result)
{
    return pthread_equal(thread, pthread_self()) ? 0 : __real_pthread_join(thread, result);
}

void __wrap_thread_give_way(int nice)
{
    (void)nice;
}

void __wrap_thread_pause(void)
{
}
