/* hosts.c — what hosts with their own files (--shards local) tell each other about them. */

#include "data/blocks/hosts.h"

#include "base/status.h"
#include "data/blocks/cache.h"

#include <stdio.h>
#include <string.h>

bool tally_hosts_are_private(void)
{
    return tally_group_get()->local && tally_group_get()->hosts > 1;
}

size_t tally_hosts_own(void)
{
    const tally_data_group *g = tally_group_get();

    return tally_hosts_are_private() ? (size_t)g->host[g->rank] : 0;
}

/* Only the first rank of each host sends.  Hosts are numbered in the order of those ranks. */
static tally_status gather(const char *topic, tally_passage own, tally_gathered *all)
{
    const tally_data_group *g = tally_group_get();
    int place;

    tally_group_host_ranks(&place);
    TALLY_TRY(tally_group_gather(topic, TALLY_PER_JOB,
                                 (tally_passage){own.at, place ? 0 : own.n}, all));
    all->count = 0;
    for (int r = 0; r < g->size; r++) {
        if (!all->of[r].at) return tally_group_refuse_absent();
        if ((size_t)g->host[r] == all->count) all->of[all->count++] = all->of[r];
    }
    return TALLY_OK;
}

tally_status tally_hosts_gather(const char *topic, tally_status earlier,
                                const tally_strbuf *own, tally_gathered *all)
{
    const tally_data_group *group = tally_group_get();
    tally_status status = earlier ? earlier : tally_strbuf_status(own);
    tally_error error;

    if (!tally_hosts_are_private()) {
        tally_group_set(NULL);
        if (!status) status = gather(topic, tally_strbuf_text(own), all);
        tally_group_set(group);
        return status;
    }
    if (!status) return gather(topic, tally_strbuf_text(own), all);
    tally_error_save(&error);
    gather("failure", (tally_passage){"", 0}, all);
    tally_error_restore(&error);
    return status;
}

tally_status tally_hosts_in_turn(const char *topic, void *state, size_t bytes,
                                 void (*advance)(const void *context, void *state),
                                 const void *context)
{
    if (!tally_hosts_are_private()) {
        advance(context, state);
        return TALLY_OK;
    }
    for (size_t host = 0; host < (size_t)tally_group_get()->hosts; host++) {
        const bool is_own = host == tally_hosts_own();
        TALLY_SCOPED_GATHERED all = {0};

        if (is_own) advance(context, state);
        TALLY_TRY(gather(topic, (tally_passage){state, is_own ? bytes : 0}, &all));
        memcpy(state, all.of[host].at, bytes);
    }
    return TALLY_OK;
}

tally_status tally_hosts_withhold_error(tally_status status)
{
    char text[TALLY_SENTENCE_MOST + 1], path[TALLY_PATH_MOST];

    if (!status || status == TALLY_ABORTED || tally_error_agreed()) return status;
    snprintf(text, sizeof text, "%s\n", tally_error_sentence());
    const bool is_saved = tally_cache_save_error(text, path);

    return tally_fail(
        status, __FILE__, __LINE__, __func__,
        "cannot read the data of its host; --shards local keeps the reason there, %s%s",
        is_saved ? "in " : "where the same command shows it on one rank",
        is_saved ? path : "");
}
