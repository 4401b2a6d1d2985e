/* tcp.c — the settings of TCP and of MPI that cost time on links with latency.
 *
 * bench/results/systems.md measures each.  They matter little within a data center, so the
 * check needs the longest round trip of the check `links`. */

#include "comm/links/survey.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/mpi/settings.h"
#include "tools/console/words.h"
#include "tools/doctor/doctor.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EAGER_LIMIT = 1 << 20 };

static const double long_round_trip = 5e-3, fast_link = 1e9 / 8;

typedef struct record {
    double round_trip;   /* the longest */
    char congestion[16]; /* "": /proc does not say */
    bool restarts_after_idle;
    double send_buffer, receive_buffer; /* their maximum, in bytes */
    double eager_limit;                 /* 0: unknown */
} record;

const char *doctor_sysctl(const doctor *d, const char *name, char word[16])
{
    char path[256];

    word[0] = '\0';
    snprintf(path, sizeof path, "%s/proc/sys/net/ipv4/%s", d->root ? d->root : "",
             name);
    FILE *file = fopen(path, "re");
    if (!file) return word;
    while (fscanf(file, "%15s", word) == 1)
        continue;
    fclose(file);
    return word;
}

/* "65536", "256k" or "1M"; "inf" is infinite, and "auto" 0. */
static double parse_bytes(const char *text)
{
    char *unit;
    double bytes = strtod(text, &unit);
    const char *units = "kKmMgG", *at = *unit ? strchr(units, *unit) : NULL;

    return at ? ldexp(bytes, 10 * (1 + (int)(at - units) / 2)) : bytes;
}

static double read_eager_limit(void)
{
    const char *threshold = getenv("UCX_RNDV_THRESH");
    char value[32];

    if (tally_library_kind() == TALLY_HYDRA)
        return threshold ? parse_bytes(threshold) : 0;
    tally_setting_read("btl_tcp_eager_limit", value, sizeof value);
    return parse_bytes(value);
}

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;
    char word[16];

    if (d->comm->nodes == 1) return TALLY_OK;
    doctor_sysctl(d, "tcp_congestion_control", r->congestion);
    r->restarts_after_idle =
        doctor_sysctl(d, "tcp_slow_start_after_idle", word)[0] == '1';
    r->send_buffer = parse_bytes(doctor_sysctl(d, "tcp_wmem", word));
    r->receive_buffer = parse_bytes(doctor_sysctl(d, "tcp_rmem", word));
    r->eager_limit = read_eager_limit();
    for (size_t i = 0; i < d->links->table.count; i++)
        r->round_trip =
            fmax(r->round_trip, 2 * d->links->table.pairs[i].figures.cost.alpha);
    return TALLY_OK;
}

/* Each of these reports one host's finding, and returns whether there is one. */
typedef bool (*finding)(doctor *d, const record *r, const char *host,
                        double round_trip);

static bool uses_bbr(const record *r)
{
    return strncmp(r->congestion, "bbr", 3) == 0;
}

static bool tell_congestion(doctor *d, const record *r, const char *host,
                            double round_trip)
{
    (void)round_trip;
    if (!r->congestion[0] || uses_bbr(r)) return false;
    doctor_say(
        d, DOCTOR_WARNING,
        "on every host: sudo sysctl -w net.ipv4.tcp_congestion_control=bbr",
        "%s uses the congestion control %s, which slows down at each lost packet", host,
        r->congestion);
    return true;
}

/* BBR keeps its rate whatever this setting says. */
static bool tell_idle(doctor *d, const record *r, const char *host, double round_trip)
{
    (void)round_trip;
    if (!r->restarts_after_idle || uses_bbr(r)) return false;
    doctor_say(d, DOCTOR_WARNING,
               "on every host: sudo sysctl -w net.ipv4.tcp_slow_start_after_idle=0",
               "%s repeats TCP's slow start after a step that computes for over 0.2 s",
               host);
    return true;
}

/* About half of a socket buffer holds data in flight. */
static bool tell_buffers(doctor *d, const record *r, const char *host,
                         double round_trip)
{
    double buffer = fmin(r->send_buffer, r->receive_buffer);
    double needed = exp2(ceil(log2(2 * fast_link * round_trip)));

    if (buffer == 0 || buffer / 2 / round_trip >= fast_link) return false;
    const char *fix = cli_format(
        &d->texts,
        "if the link is faster, on every host: sudo sysctl -w "
        "net.ipv4.tcp_wmem='4096 16384 %.0f' net.ipv4.tcp_rmem='4096 131072 %.0f'",
        fmax(needed, r->send_buffer), fmax(needed, r->receive_buffer));
    doctor_say(d, DOCTOR_WARNING, fix,
               "socket buffers of %s on %s limit a connection to about %.0f Mbit/s",
               doctor_bytes(d, buffer), host, 8e-6 * buffer / 2 / round_trip);
    return true;
}

static bool tell_eager_limit(doctor *d, const record *r, const char *host,
                             double round_trip)
{
    (void)round_trip;
    if (r->eager_limit == 0 || r->eager_limit >= EAGER_LIMIT) return false;
    const char *fix = tally_library_kind() == TALLY_HYDRA
                          ? doctor_fix_variable(d, "UCX_RNDV_THRESH", "1m")
                          : doctor_fix_setting(d, "btl_tcp_eager_limit", "1048576");
    doctor_say(d, DOCTOR_WARNING, fix,
               "a message of over %s from %s waits for MPI's rendezvous, at least one "
               "round trip",
               doctor_bytes(d, r->eager_limit), host);
    return true;
}

static void judge(doctor *d, const void *records)
{
    static const finding findings[] = {tell_congestion, tell_idle, tell_buffers,
                                       tell_eager_limit};
    const record *all = records;
    bool is_long = all->round_trip >= long_round_trip, found = false;

    if (d->comm->nodes == 1 || d->may_use_rdma) return;
    for (size_t k = 0; is_long && k < sizeof findings / sizeof *findings; k++)
        for (int r = 0; r < d->comm->size; r++)
            if (findings[k](d, &all[r], d->places[r].host, all->round_trip)) {
                found = true;
                break;
            }
    if (!found)
        doctor_say(d, DOCTOR_OK, NULL, "the settings suit a round trip of %s",
                   CLI_SECONDS(all->round_trip));
}

const doctor_check tally_check_tcp = {
    "tcp", "congestion control, slow start, buffers and eager limit under latency",
    sizeof(record), look, judge};
