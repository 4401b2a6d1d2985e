/* paths.c — a path is a random loss, a tail-drop queue in front of a shared rate, and a
 * delay that is uniform in latency ± jitter:
 *
 *     sent    = max(now, busy_until) + 8 bytes / rate
 *     arrival = max(sent + latency + jitter U(-1, 1), the path's last arrival) */

#include "tools/switch/paths.h"

/* A bottleneck queues as much as a host's link does: see launch/cluster-links.sh. */
static const int64_t MAX_BACKLOG = 50000000;

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static bool is_host(int host)
{
    return host > 0 && host < SWITCH_HOSTS;
}

bool switch_paths_read(switch_paths *paths, FILE *table)
{
    int from, to, bottleneck, fields;
    double latency, jitter, loss, rate;

    /* A frame may still come for a path that the table has dropped. */
    for (from = 0; from < SWITCH_HOSTS; from++)
        for (to = 0; to < SWITCH_HOSTS; to++) {
            switch_path *path = &paths->path[from][to];
            path->latency = path->jitter = path->loss = path->rate = 0;
        }
    paths->min_delay = INT64_MAX;
    while ((fields = fscanf(table, "%d %d %lf %lf %lf %d %lf", &from, &to, &latency,
                            &jitter, &loss, &bottleneck, &rate)) == 7) {
        if (!is_host(from) || !is_host(to) || bottleneck < 0 ||
            bottleneck >= SWITCH_PATHS)
            return false;
        switch_path *path = &paths->path[from][to];
        path->latency = 1e3 * latency;
        path->jitter = 1e3 * jitter;
        path->loss = loss;
        path->rate = rate;
        path->bottleneck = bottleneck;
        int64_t delay = later(0, (int64_t)(path->latency - path->jitter));
        if (loss < 1 && delay < paths->min_delay) paths->min_delay = delay;
    }
    return fields == EOF;
}

/* Uniform in [0, 1): SplitMix64 (Steele, Lea and Flood, 2014), one stream per path. */
static double draw(switch_paths *paths, int from, int to)
{
    uint64_t stream = (uint64_t)(from * SWITCH_HOSTS + to) << 48;
    uint64_t z = (stream + ++paths->path[from][to].draws) * 0x9e3779b97f4a7c15U;

    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
    z = (z ^ z >> 27) * 0x94d049bb133111ebU;
    return (double)((z ^ z >> 31) >> 11) * 0x1p-53;
}

int64_t switch_paths_arrival(switch_paths *paths, int from, int to, size_t bytes,
                             int64_t now)
{
    if (!is_host(from) || !is_host(to)) return -1;
    switch_path *path = &paths->path[from][to];
    int64_t sent = now;

    if (path->loss > 0 && draw(paths, from, to) < path->loss) return -1;
    if (path->rate > 0) {
        int64_t *busy_until = &paths->busy_until[path->bottleneck];
        if (*busy_until - now > MAX_BACKLOG) return -1;
        sent = later(now, *busy_until) + (int64_t)(8e9 * (double)bytes / path->rate);
        *busy_until = sent;
    }
    double delay = path->latency + path->jitter * (2 * draw(paths, from, to) - 1);
    path->last_arrival = later(sent + later(0, (int64_t)delay), path->last_arrival);
    return path->last_arrival;
}
