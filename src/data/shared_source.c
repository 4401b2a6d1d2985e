/* shared_source.c — one open source for simulated ranks, which are threads of one process.
 *
 * Rows are only read, so that a thousand ranks need them once.  Each user has a source of
 * its own whose table is that of the member but for `close`.  Only one simulated rank runs
 * at a time: nothing is locked. */

#include "data/shared_source.h"

#include <stdlib.h>
#include <string.h>

struct tally_shared_source {
    tally_source_ops ops; /* of the users; first, so that it leads here */
    tally_shared_source *self;
    tally_source source;
    size_t users;
};

static void release(tally_source *s)
{
    tally_shared_source *c = ((const tally_shared_source *)(const void *)s->ops)->self;

    s->ops = NULL; /* nothing else of it is this user's */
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
