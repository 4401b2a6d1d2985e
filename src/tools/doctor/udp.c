/* udp.c — whether datagrams pass between the ranks.
 *
 * Heartbeats need them, and without them the stall diagnosis would report healthy
 * ranks as silent.  The test runs before the doctor's own watchdog takes a port, so that a
 * port range which is large enough for a run is large enough for the doctor. */

#include "comm/monitor/reachability.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>

tally_status doctor_probe_udp(doctor *d)
{
    tally_datagrams *channel = NULL;
    tally_status status = tally_datagrams_open(&channel, d->comm);

    if (!status) {
        d->udp.range = channel->range;
        status = tally_reachability_check(channel, d->comm);
    }
    if (!status && d->comm->nodes > 1) status = doctor_probe_mtu(d, channel);
    tally_datagrams_close(channel);
    if (status != TALLY_NETWORK || !tally_error_agreed()) return status;
    snprintf(d->udp.failure, sizeof d->udp.failure, "%s", tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

static tally_status look(const doctor *d, void *mine)
{
    *(tally_port_range *)mine = d->udp.range;
    return TALLY_OK;
}

static void judge(doctor *d, const void *all)
{
    const tally_port_range *range = all;
    const char *ports = "ports that the system chooses", *fix;

    if (d->comm->size == 1) return;
    if (range->first) {
        ports = cli_format(&d->texts, "ports %u-%u", (unsigned)range->first,
                           (unsigned)range->last);
        fix = cli_format(&d->texts, "allow UDP to %s between the hosts", ports);
    } else {
        fix = cli_format(&d->texts, "allow UDP to a port range between the hosts: %s",
                         doctor_fix_variable(d, TALLY_UDP_PORTS, "50000-50099"));
    }
    if (d->udp.failure[0])
        doctor_say(d, DOCTOR_WRONG, fix,
                   "%s: --survive will not work, and a stall cannot be diagnosed",
                   d->udp.failure);
    else
        doctor_say(d, DOCTOR_OK, NULL, "datagrams reach all ranks, on %s", ports);
}

const doctor_check tally_check_udp = {
    "udp", "whether UDP passes between ranks, for fault tolerance and stall diagnosis",
    sizeof(tally_port_range), look, judge};
