/* split_clip.c — clips a gradient of which each rank holds a part.
 *
 * Each rank measures its part.  The sizes, 16 bytes each, are reduced over the shards and then
 * over the stages, so that all ranks clip by the same factor. */

#include "train/common/learner/split_clip.h"

#include "comm/tags.h"
#include "optim/clip/clip.h"
#include "parallel/buckets/sharded_exchange.h"

static void add_size(void *left, const void *right)
{
    tally_clip_size_add(left, *(const tally_clip_size *)right);
}

tally_status split_clip_open(split_clip *s, const tally_clip *clip,
                             const tally_exchange *shards, tally_comm *stages)
{
    *s = (split_clip){.clip = clip, .shards = shards};
    if (shards)
        TALLY_TRY(tally_merge_open(&s->of_shards, shards->comm, TALLY_CONTROL,
                                   CLIP_SHARDS_NUMBER, sizeof(tally_clip_size),
                                   add_size));
    if (!stages) return TALLY_OK;
    return tally_merge_open(&s->of_stages, stages, TALLY_CONTROL, CLIP_STAGES_NUMBER,
                            sizeof(tally_clip_size), add_size);
}

void split_clip_close(split_clip *s)
{
    tally_merge_close(&s->of_shards);
    tally_merge_close(&s->of_stages);
}

static tally_status add_sizes(tally_merge *sizes, tally_clip_size *size)
{
    return sizes->task.comm ? tally_merge_wait(sizes, size) : TALLY_OK;
}

static size_t count_parts(const split_clip *s)
{
    return s->shards ? s->shards->plan_count : 1;
}

static tally_span part(const split_clip *s, size_t k, size_t length)
{
    return s->shards ? sharded_exchange_slice(s->shards, k) : (tally_span){0, length};
}

/* *size <- that of this stage's gradient, which is then on its way to the others. */
static tally_status measure(split_clip *s, const tally_real *g, size_t length,
                            tally_clip_size *size)
{
    const tally_clip_steps *steps = tally_clip_steps_of(s->clip);

    for (size_t k = 0; k < count_parts(s); k++) {
        tally_span p = part(s, k, length);

        tally_clip_size_add(size, steps->measure(s->clip, g + p.first, p.count));
    }
    if (s->shards) TALLY_TRY(tally_merge_start(&s->of_shards, size));
    TALLY_TRY(add_sizes(&s->of_shards, size));
    return s->of_stages.task.comm ? tally_merge_start(&s->of_stages, size) : TALLY_OK;
}

tally_status split_clip_begin(split_clip *s, const tally_real *g, size_t length)
{
    s->has_begun = true;
    return measure(s, g, length, &(tally_clip_size){0});
}

tally_status split_clip_bound(split_clip *s, tally_real *g, size_t length, double *norm)
{
    const tally_clip_steps *steps = tally_clip_steps_of(s->clip);
    tally_clip_size size = {0};

    if (!s->has_begun) TALLY_TRY(measure(s, g, length, &size));
    s->has_begun = false;
    TALLY_TRY(add_sizes(&s->of_stages, &size));
    for (size_t k = 0; k < count_parts(s); k++) {
        tally_span p = part(s, k, length);

        *norm = steps->limit(s->clip, size, g + p.first, p.count);
    }
    return TALLY_OK;
}
