/* retransmissions.c — warns once if TCP sends many segments again during training.
 *
 * Rank 0 reads the counters of its own sockets once a minute and at the end.  That needs no
 * messages, and other programs do not count; it misses losses that only other ranks have. */

#include "run/health/retransmissions.h"

#include "base/system/clock.h"
#include "train/common/observer.h"

#include <dirent.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>

enum { INTERVAL_SECONDS = 60, MIN_LOST = 100, MAX_SEGMENTS = 1 << 30 };

static const double tolerated_loss = 0.005;

/* A segment that the receiver reports as a duplicate was late, not lost. */
static tcp_segments count_segments(void)
{
    tcp_segments sum = {0};
    DIR *files = opendir("/proc/self/fd");

    if (!files) return sum;
    for (const struct dirent *file; (file = readdir(files));) {
        struct tcp_info info = {0};
        socklen_t bytes = sizeof info;

        if (file->d_name[0] == '.' ||
            getsockopt(atoi(file->d_name), IPPROTO_TCP, TCP_INFO, &info, &bytes))
            continue;
        sum.sent += info.tcpi_data_segs_out;
        sum.lost += (double)info.tcpi_total_retrans - info.tcpi_dsack_dups;
    }
    closedir(files);
    return sum;
}

static void check(retransmission_monitor *m, const tally_run *run)
{
    const tcp_segments now = count_segments();
    const double sent = now.sent - m->first.sent, lost = now.lost - m->first.lost;

    m->due = tally_monotonic_seconds() + INTERVAL_SECONDS;
    m->is_active = now.sent < MAX_SEGMENTS; /* the counters have 32 bits */
    if (lost < MIN_LOST || lost < tolerated_loss * sent || lost > sent) return;
    m->is_active = false;
    run_warn(run,
             "TCP retransmitted %.1f %% of the segments of rank 0: a link or a switch "
             "drops packets; check the ports' drop counters, and run tally doctor",
             100 * lost / sent);
}

static tally_status after_step(void *context, const step_event *event)
{
    retransmission_monitor *m = context;

    if (m->is_active && tally_monotonic_seconds() >= m->due) check(m, event->run);
    return TALLY_OK;
}

void retransmissions_begin(retransmission_monitor *m, tally_run *run)
{
    const tally_comm *c = run->comm;

    *m = (retransmission_monitor){.is_active =
                                      c->rank == 0 && c->nodes > 1 && !c->ops->spend};
    if (!m->is_active) return;
    m->first = count_segments();
    m->due = tally_monotonic_seconds() + INTERVAL_SECONDS;
    m->hook = (step_hook){after_step, m};
    run_hooks_add(run, &m->hook);
}

void retransmissions_end(retransmission_monitor *m, tally_run *run)
{
    run_hooks_remove(run, &m->hook);
    if (m->is_active) check(m, run);
}
