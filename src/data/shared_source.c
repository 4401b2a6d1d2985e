/* shared_source.c — one open source for simulated ranks, which are threads of one
 * process.
 *
 * Samples are read-only, so all ranks share one copy.  Each user has its own
 * tally_source, whose ops are the member's except for `close`.  Only one simulated rank
 * runs at a time, so there are no locks. */

#include "data/shared_source.h"

#include <stdlib.h>
#include <string.h>

struct tally_shared_source {
    /* ops: the users' ops; first, so that s->ops leads to this struct. */
    tally_source_ops ops;
    tally_shared_source *self;
    tally_source source;
    size_t users;
};

static void release(tally_source *s)
{
    tally_shared_source *c = ((const tally_shared_source *)(const void *)s->ops)->self;

    s->ops = NULL; /* this user owns nothing else in it */
    if (--c->users) return;
    tally_source_close(&c->source);
    free(c);
}

tally_shared_source *tally_shared_source_create(tally_source *s)
{
    tally_shared_source *c = malloc(sizeof *c);

    if (!c) return NULL;
    *c = (tally_shared_source){.ops = *s->ops, .self = c, .source = *s};
    c->ops.close = release;
    if (tally_shared_source_attach(c, s) == TALLY_OK) return c;
    *s = c->source;
    free(c);
    return NULL;
}

tally_status tally_shared_source_attach(tally_shared_source *c, tally_source *s)
{
    *s = c->source;
    s->schema = c->source.schema ? strdup(c->source.schema) : NULL;
    if (c->source.schema && !s->schema) {
        *s = (tally_source){0};
        return TALLY_FAIL(MEMORY, "no memory for the schema of the data");
    }
    s->ops = &c->ops;
    c->users++;
    return TALLY_OK;
}
