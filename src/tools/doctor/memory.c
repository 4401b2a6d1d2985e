/* memory.c — what ranks of a host share: /dev/shm, and the right to read each other.
 *
 * Sums inside a host and MPI's short messages go through /dev/shm; MPI's long ones are
 * read from the sender's memory (CMA) in one copy, where the system allows it: a
 * container may not, and Open MPI then fails with "Read -1" or hangs. */

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/transport/mpi/library.h"
#include "tools/doctor/doctor.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

static const char setting[] = "btl_vader_single_copy_mechanism"; /* of Open MPI 4 */
static const double room_least = 256.0 * 1024 * 1024;

typedef struct record {
    char place[TALLY_SHARED_MOST]; /* of what they share: /dev/shm, mostly */
    double size, left;             /* bytes there; size 0: it is not there */
    bool writable;
    int reading; /* 0, or the errno of reading the memory of the host's first rank */
    char scope[4];
    char no_windows[192]; /* why MPI's shared windows are not used; "": they are */
    char mechanism[16];   /* of long messages; "": this MPI does not say */
} record;

typedef struct target { /* something to read in another rank */
    int64_t process;
    uint64_t address, value;
} target;

/* Every rank offers a number; each but the first of a host reads the first one's. */
static tally_status read_leader(const doctor *d, int *error)
{
    static uint64_t number;
    tally_comm *c = d->comm;
    target mine = {getpid(), (uint64_t)(uintptr_t)&number, 0};
    TALLY_SCOPED target *all = NULL;

    number = mine.value = 0x1234abcd00000000u + (uint64_t)getpid();
    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, &all));
    const target *leader = &all[doctor_leader(d, c->topology->node[c->rank])];
    uint64_t seen = 0;
    struct iovec to = {&seen, sizeof seen},
                 from = {(void *)(uintptr_t)leader->address, sizeof seen};

    if (c->node_rank > 0 && process_vm_readv((pid_t)leader->process, &to, 1, &from, 1,
                                             0) != (ssize_t)sizeof seen)
        *error = errno;
    else if (c->node_rank > 0 && seen != leader->value)
        *error = ESRCH;     /* another process has that number here */
    return comm_barrier(c); /* nobody ends while it is read */
}

static void try_window(tally_comm *c, record *r)
{
    tally_window *window = NULL;

    if (c->node_size < 2 || !c->ops->share) return;
    bool failed = tally_share(c, 4096, &window) != TALLY_OK;
    const char *why = failed ? tally_error_sentence() : tally_library_windows_warning();
    if (why) snprintf(r->no_windows, sizeof r->no_windows, "%s", why);
    if (failed) tally_error_clear();
    tally_unshare(c, window);
}

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;
    struct statvfs folder;
    FILE *scope = fopen("/proc/sys/kernel/yama/ptrace_scope", "r");

    if (scope && fgets(r->scope, sizeof r->scope, scope))
        r->scope[strcspn(r->scope, "\n")] = '\0';
    if (scope) fclose(scope);
    if (statvfs(tally_library_shared(r->place), &folder) == 0) {
        r->size = (double)folder.f_blocks * (double)folder.f_frsize;
        r->left = (double)folder.f_bavail * (double)folder.f_frsize;
        r->writable = access(r->place, W_OK) == 0;
    }
    tally_library_setting(setting, r->mechanism, sizeof r->mechanism);
    try_window(d->comm, r);
    return read_leader(d, &r->reading);
}

static void judge_room(doctor *d, const record *all, int leader, int width)
{
    const record *r = &all[leader];
    const char *where = doctor_where(d, leader);

    if (r->size <= 0 || !r->writable)
        doctor_say(d, DOCTOR_WRONG,
                   cli_format(&d->texts, "mount -t tmpfs -o mode=1777,size=2g tmpfs %s",
                              r->place),
                   "the %d ranks%s cannot share memory: %s is %s", width, where,
                   r->place, r->size > 0 ? "not writable" : "missing");
    else if (r->left < room_least)
        doctor_say(
            d, DOCTOR_WARNING,
            cli_format(
                &d->texts,
                "mount -o remount,size=2g %s; for a container: docker run --shm-size=2g",
                r->place),
            "%s%s has %s left of %s", r->place, where, doctor_bytes(d, r->left),
            doctor_bytes(d, r->size));
    if (r->no_windows[0] && r->writable)
        doctor_say(d, DOCTOR_WARNING,
                   tally_library_kind() == TALLY_OPEN_MPI
                       ? doctor_fix_setting(d, "osc", "sm")
                       : NULL,
                   "%s%s", r->no_windows, where);
}

/* A rank that may not read another, though Open MPI counts on it, loses messages. */
static void judge_reading(doctor *d, const record *all, int rank)
{
    const record *r = &all[rank];
    const char *who = doctor_who(d, rank);

    if (r->reading && strcmp(r->mechanism, "cma") == 0)
        doctor_say(d, DOCTOR_WRONG, doctor_fix_setting(d, setting, "none"),
                   "%s may not read the memory of other ranks on its host (%s; "
                   "ptrace_scope %s), which %s=cma requires",
                   who, strerror(r->reading), r->scope[0] ? r->scope : "unknown",
                   setting);
    else if (!r->reading && strcmp(r->mechanism, "none") == 0)
        doctor_say(d, DOCTOR_WARNING, doctor_fix_setting(d, setting, "cma"),
                   "%s=none: large messages within a host are copied twice, although "
                   "%s supports single-copy transfers",
                   setting, who);
}

/* The first rank of a node that has trouble to read; the second, when none has. */
static int find_reader(const doctor *d, const record *all, int node)
{
    int reader = -1;

    for (int r = 0; r < d->comm->size; r++) {
        if (d->comm->topology->node[r] != node || doctor_leads(d, r)) continue;
        if (reader < 0 || (all[r].reading && !all[reader].reading)) reader = r;
    }
    return reader;
}

static void judge(doctor *d, const void *all)
{
    const record *r = all;
    int before = d->count[DOCTOR_WARNING] + d->count[DOCTOR_WRONG];

    for (int node = 0; node < d->comm->topology->count; node++) {
        int leader = doctor_leader(d, node), reader = find_reader(d, r, node);

        if (reader < 0) continue; /* alone on its host, it shares nothing */
        judge_room(d, r, leader, tally_nodes_width(d->comm->topology, node));
        judge_reading(d, r, reader);
        if (d->count[DOCTOR_WARNING] + d->count[DOCTOR_WRONG] > before) return;
    }
    if (r->size > 0)
        doctor_say(d, DOCTOR_OK, NULL, "%s has %s left%s%s", r->place,
                   doctor_bytes(d, r->left),
                   r->mechanism[0] ? "; single-copy mechanism: " : "", r->mechanism);
}

const doctor_check tally_check_memory = {
    "memory", "/dev/shm, and cross-memory attach between the ranks of a host",
    sizeof(record), look, judge};
