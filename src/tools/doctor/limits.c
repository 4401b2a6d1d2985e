/* limits.c — what the system lets a process of ours have: files, locked memory, a core.
 *
 * An MPI over TCP opens some files for each rank it talks to; one over InfiniBand locks
 * memory.  mpirun, a server, top-k and --zero reach every host, and each of the local network
 * takes an entry of the neighbor table.  A container does not show that table's limit. */

#include "base/text.h"
#include "comm/transport/mpi/fabric.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

typedef struct record {
    double files, locked, core; /* below 0: any */
    long neighbors;             /* 0: unknown */
    bool locks;                 /* there is a fabric that needs it */
} record;

static double limit_of(int which)
{
    struct rlimit limit;

    if (getrlimit((unsigned)which, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
        return -1;
    return (double)limit.rlim_cur;
}

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;
    char word[16];

    r->neighbors = strtol(doctor_sysctl(d, "neigh/default/gc_thresh3", word), NULL, 10);
    r->files = limit_of(RLIMIT_NOFILE);
    r->locked = limit_of(RLIMIT_MEMLOCK);
    r->core = limit_of(RLIMIT_CORE);
    r->locks = tally_fabric_is_present();
    return TALLY_OK;
}

static const char *name_limit(doctor *d, double limit)
{
    return limit < 0 ? "unlimited" : doctor_bytes(d, limit);
}

/* An eighth is left for routers, file servers and other machines. */
static void judge_neighbors(doctor *d, const record *r)
{
    const long hosts = d->comm->nodes;

    for (int i = 0; hosts > 1 && i < d->comm->size; i++) {
        if (!r[i].neighbors || r[i].neighbors >= hosts + hosts / 8) continue;
        const char *fix = cli_format(
            &d->texts,
            "on every host: sudo sysctl -w net.ipv4.neigh.default.gc_thresh3=%ld",
            4 * hosts);
        doctor_say(
            d, DOCTOR_WARNING, fix,
            "the neighbor table%s holds %ld entries, too few for %ld hosts on one network (gc_thresh3)",
            doctor_where(d, i), r[i].neighbors, hosts);
        return;
    }
}

static void judge(doctor *d, const void *all)
{
    const record *r = all;
    double files = 128 + 8 * (double)d->comm->size;

    judge_neighbors(d, r);
    for (int i = 0; i < d->comm->size; i++) {
        if (r[i].files >= 0 && r[i].files < files) {
            doctor_say(
                d, DOCTOR_WRONG,
                cli_format(&d->texts, "ulimit -n %.0f", files < 4096 ? 4096 : files),
                "a process may open %.0f files%s, but %d ranks may need %.0f",
                r[i].files, doctor_where(d, i), d->comm->size, files);
            return;
        }
        if (r[i].locks && r[i].locked >= 0) {
            doctor_say(d, DOCTOR_WARNING,
                       "ulimit -l unlimited; in a service: LimitMEMLOCK=infinity",
                       "a process may lock %s of memory%s, but InfiniBand needs more",
                       doctor_bytes(d, r[i].locked), doctor_where(d, i));
            return;
        }
    }
    doctor_say(d, DOCTOR_OK, NULL,
               "open files %.0f, locked memory %s, core file size %s", r->files,
               name_limit(d, r->locked), name_limit(d, r->core));
}

const doctor_check tally_check_limits = {
    "limits", "ulimit: files, locked memory, core files; the neighbor table",
    sizeof(record), look, judge};
