/* links.c — the sites, slow hosts, slow pairs and oversubscribed uplinks between the hosts. */

#include "comm/links/uplink.h"
#include "comm/measurement.h"
#include "tools/doctor/doctor.h"

enum { MAX_FULLY_PAIRED = 8 };

static tally_status look(const doctor *d, void *racks)
{
    const int hosts = d->comm->topology->count;

    if (hosts == 1) return TALLY_OK;
    const link_table *t = &d->links->table;

    TALLY_TRY(link_survey_open(d->links, d->comm));
    if (t->sites == 1 && link_table_slowest_host(t) < 0)
        TALLY_TRY(link_find_racks(d->comm, t->within, racks));
    /* Distant pairs that are measured at once would share an uplink, and seem slow. */
    if (hosts > MAX_FULLY_PAIRED || (int)t->count == hosts * (hosts - 1) / 2 ||
        ((tally_racks *)racks)->nodes)
        return TALLY_OK;
    return link_survey_extend(d->links, true, 0);
}

static const char *host_name(const doctor *d, int node)
{
    return d->places[doctor_leader(d, node)].host;
}

/* A port that has negotiated a tenth of its speed is an error, also if noise hides some of that. */
static doctor_level level_of(tally_link_cost link, tally_link_cost usual)
{
    return link.beta >= 9 * usual.beta || link.alpha >= 10 * usual.alpha
               ? DOCTOR_WRONG
               : DOCTOR_WARNING;
}

static void report_host(doctor *d, const link_table *t, int node)
{
    const char *name = host_name(d, node);
    const tally_link_cost link = t->hosts[node].link;
    char text[TALLY_SLOW_TEXT_MAX];

    const char *fix = cli_format(
        &d->texts,
        "exclude host %s, or check its link with ethtool, ip -s link and tally bench net",
        name);
    doctor_say(d, level_of(link, t->within), fix, "%s",
               tally_describe_slow_host(name, link, t->within, text));
}

static void report_sites(doctor *d, const link_table *t)
{
    int other = 0;

    while (t->site[other] == 0)
        other++;
    doctor_say(
        d, DOCTOR_WARNING,
        "if the hosts are at one site, check their links with tally bench net",
        "the hosts form %d sites, with %s between them and %s within; the second begins with %s",
        t->sites, TALLY_LINK_TEXT(t->between), TALLY_LINK_TEXT(t->within),
        host_name(d, other));
}

static void judge(doctor *d, const void *all)
{
    if (d->comm->topology->count == 1) return;
    const tally_racks *racks = all;
    char text[TALLY_SLOW_TEXT_MAX];
    const link_table *t = &d->links->table;
    const link_pair *pair = link_table_slow_pair(t);
    bool is_healthy = t->sites == 1 && !pair;

    for (int k = 0; k < t->nodes; k++)
        if (t->hosts[k].is_slow) {
            report_host(d, t, k);
            is_healthy = false;
        }
    if (t->sites > 1) report_sites(d, t);
    if (pair)
        doctor_say(d, level_of(pair->figures.cost, t->within),
                   "check the path between them with tally bench net",
                   "the link from %s to %s has %s, but the others have %s",
                   host_name(d, pair->from), host_name(d, pair->to),
                   TALLY_LINK_TEXT(pair->figures.cost), TALLY_LINK_TEXT(t->within));
    if (racks->nodes)
        doctor_say(d, DOCTOR_WARNING,
                   "list the hosts rack by rack, or use the hosts of one rack", "%s",
                   tally_describe_racks(*racks, t->within, text));
    else if (is_healthy)
        doctor_say(d, DOCTOR_OK, NULL, "%d hosts have links of %s", t->nodes,
                   TALLY_LINK_TEXT(t->within));
}

const doctor_check tally_check_links = {
    "links", "bandwidth and latency of every host; slow hosts, sites and uplinks",
    sizeof(tally_racks), look, judge};
