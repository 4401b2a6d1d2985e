/* network.c — which interfaces MPI takes between hosts.
 *
 * Open MPI uses every interface that is up and not excluded.  One that leads nowhere
 * (docker0 has the same address on each host) makes connections hang; two networks of
 * different speed make messages as slow as the slower. */

#include "tools/doctor/doctor.h"
#include "tools/doctor/interfaces.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef doctor_interface interface;
typedef doctor_interfaces record;

/* "10.77.0.0/24" */
static const char *name_network(doctor *d, const interface *i)
{
    uint32_t net = i->address & i->mask;

    return cli_format(&d->texts, "%u.%u.%u.%u/%d", net >> 24, net >> 16 & 255,
                      net >> 8 & 255, net & 255, __builtin_popcount(i->mask));
}

static bool same_network(const interface *a, const interface *b)
{
    return b->address && a->mask == b->mask &&
           (a->address & a->mask) == (b->address & b->mask);
}

static bool reaches(const record *r, const interface *i)
{
    for (int k = 0; k < r->count; k++)
        if (!r->at[k].is_virtual && same_network(i, &r->at[k])) return true;
    return false;
}

/* "ib0" or "ibp59s0": IP over InfiniBand. */
static bool is_infiniband(const interface *i)
{
    return strncmp(i->name, "ib", 2) == 0;
}

/* Networks of rank 0's host that every host is on; how many, and the first or InfiniBand. */
static int count_shared(const doctor *d, const record *all, const interface **first)
{
    int shared = 0;

    *first = NULL;
    for (int k = 0; k < all->count; k++) {
        const interface *i = &all->at[k];
        bool everywhere = i->address && !i->is_virtual;

        for (int r = 1; r < d->comm->size && everywhere; r++)
            everywhere = reaches(&all[r], i);
        if (everywhere && (shared++ == 0 || is_infiniband(i))) *first = i;
    }
    return shared;
}

/* An interface that MPI will try though it leads to no other host. */
static const interface *find_dead_end(const doctor *d, const record *all, int *rank)
{
    for (int r = 0; r < d->comm->size; r++)
        for (int k = 0; k < all[r].count; k++) {
            const interface *i = &all[r].at[k];

            *rank = r;
            if (i->is_virtual && i->address && i->is_used) return i;
        }
    return NULL;
}

/* Only Open MPI 4 shows its launcher's settings to the ranks. */
static bool launcher_has_interface(const doctor *d)
{
    return d->launcher != TALLY_OPEN_MPI || !getenv("OMPI_MCA_orte_hnp_uri") ||
           getenv("OMPI_MCA_oob_tcp_if_include");
}

static void judge(doctor *d, const void *records)
{
    const record *all = records;
    const interface *first;

    if (d->comm->nodes == 1) return;
    int rank, shared = count_shared(d, all, &first);
    const interface *dead = find_dead_end(d, all, &rank);
    const char *network = first ? name_network(d, first) : "NETWORK";
    const char *fix = cli_format(&d->texts, "tally launch --interface %s", network);

    if (all->for_all_traffic && !launcher_has_interface(d))
        doctor_say(d, DOCTOR_WARNING,
                   doctor_fix_setting(d, "oob_tcp_if_include", all->include),
                   "the ranks use %s, but mpirun's own connections use any interface",
                   all->include);
    else if (d->may_use_rdma)
        doctor_say(d, DOCTOR_OK, NULL,
                   "MPI's transport selects its RDMA ports; IP traffic uses %s",
                   all->include[0] ? all->include : "any interface");
    else if (all->include[0])
        doctor_say(d, DOCTOR_OK, NULL, "MPI uses %s between hosts%s", all->include,
                   all->for_all_traffic ? ", and so do the heartbeats" : "");
    else if (dead)
        doctor_say(d, DOCTOR_WARNING, fix,
                   "MPI would also use %s (%s) of %s, which reaches no other host",
                   dead->name, name_network(d, dead), doctor_who(d, rank));
    else if (shared > 1)
        doctor_say(
            d, DOCTOR_WARNING, fix,
            "the hosts share %d networks and MPI's TCP may use them all; select the fastest",
            shared);
    else if (shared == 0)
        doctor_say(d, DOCTOR_WARNING, fix, "the hosts share no IPv4 network");
    else
        doctor_say(d, DOCTOR_OK, NULL, "the hosts share %s (%s)", network, first->name);
}

const doctor_check tally_check_network = {
    "network", "network interfaces that MPI uses between hosts", sizeof(record),
    doctor_look_at_interfaces, judge};
