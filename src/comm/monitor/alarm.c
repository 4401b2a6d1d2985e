/* alarm.c — a thread that sleeps until a call has come back, or for too long.
 *
 * For calls that nothing else can end: MPI_Init waits for every process that the
 * launcher started, whatever that process does. */

#include "comm/monitor/alarm.h"

#include "base/system/running_clock.h"
#include "base/system/thread.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct tally_alarm {
    pthread_t thread;
    int over; /* an eventfd, which is readable once the call has come back */
    double due;
    tally_status code;
    char text[1024];
    int length;
};

static void *sleep_on(void *context)
{
    const tally_alarm *a = context;
    struct pollfd over = {.fd = a->over, .events = POLLIN};

    do {
        if (poll(&over, 1, tally_running_sleep_ms(a->due)) > 0) return NULL;
    } while (tally_running_seconds() < a->due);
    (void)!write(STDERR_FILENO, a->text, (size_t)a->length);
    _exit((int)a->code);
}

void tally_alarm_open(tally_alarm **at, double seconds, tally_status code,
                      const char *sentence)
{
    tally_alarm *a = seconds > 0 ? calloc(1, sizeof *a) : NULL;

    *at = NULL;
    if (!a) return;
    a->due = tally_running_seconds() + seconds;
    a->code = code;
    a->length = snprintf(a->text, sizeof a->text, "tally: %.1000s\n", sentence);
    a->over = eventfd(0, EFD_CLOEXEC);
    if (a->over >= 0 && tally_thread_start(&a->thread, NULL, sleep_on, a) == 0) {
        *at = a;
        return;
    }
    if (a->over >= 0) close(a->over);
    free(a);
}

void tally_alarm_close(tally_alarm *a)
{
    if (!a) return;
    eventfd_write(a->over, 1);
    pthread_join(a->thread, NULL);
    close(a->over);
    free(a);
}
