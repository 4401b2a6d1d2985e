/* pool.c — memory that the ranks of one process have once: blocks by key, and how many
 * use each.  Who may write when is up to those who do. */

#include "comm/transport/virtual/pool.h"

#include "comm/transport/virtual/hosted.h"

#include <stdlib.h>

typedef struct tally_pool_entry {
    struct tally_pool_entry *next;
    uint64_t key;
    void *block; /* owned */
    int users;
} tally_pool_entry;

tally_span tally_pool_ranks(const tally_comm *c)
{
    const tally_span alone = {(size_t)c->rank, 1};
    const tally_host_process *h = tally_hosted_process(c);

    return h ? (tally_span){(size_t)h->first, (size_t)h->count} : alone;
}

static tally_pool_entry *find_or_add(tally_host_process *h, uint64_t key, void *block)
{
    for (tally_pool_entry *p = h->pool; p; p = p->next)
        if (p->key == key) return p;
    tally_pool_entry *fresh = malloc(sizeof *fresh);

    if (!fresh) return NULL;
    *fresh = (tally_pool_entry){h->pool, key, block, 0};
    h->pool = fresh;
    return fresh;
}

tally_status tally_pool_join(const tally_comm *c, uint64_t key, void **block)
{
    tally_host_process *h = tally_hosted_process(c);

    if (!h) return TALLY_OK;
    pthread_mutex_lock(&h->lock);
    tally_pool_entry *p = find_or_add(h, key, *block);
    if (p) p->users++;
    pthread_mutex_unlock(&h->lock);
    if (!p) return TALLY_FAIL(MEMORY, "no memory for what %d ranks share", h->count);
    if (p->block != *block) free(*block);
    *block = p->block;
    return TALLY_OK;
}

/* Whether others still use it. */
static bool let_go(tally_host_process *h, const void *block)
{
    for (tally_pool_entry **at = &h->pool; *at; at = &(*at)->next) {
        tally_pool_entry *p = *at;

        if (p->block != block) continue;
        if (--p->users > 0) return true;
        *at = p->next;
        free(p);
        break;
    }
    return false;
}

void tally_pool_leave(const tally_comm *c, void *block)
{
    tally_host_process *h = tally_hosted_process(c);
    bool used = false;

    if (h) {
        pthread_mutex_lock(&h->lock);
        used = let_go(h, block);
        pthread_mutex_unlock(&h->lock);
    }
    if (!used) free(block);
}
