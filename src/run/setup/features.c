/* features.c — computes the output of a frozen backbone once, so that steps run only the head.
 *
 * The ranks take blocks of samples in turn, and all get the results.  The blocks do not depend
 * on the number of ranks, and so the features do not.  A resume computes them again. */

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "base/system/clock.h"
#include "comm/collective/blocking.h"
#include "data/holdout.h"
#include "model/pretrained/pretrained.h"
#include "model/stage/cuts.h"
#include "parallel/partition/shards.h"
#include "run/internals.h"
#include "run/setup/transfer.h"
#include "train/common/observer.h"

#include <string.h>

enum { BLOCK = 32 };

static const double max_bytes = 0x1p31,
                    progress_seconds = 10; /* the bytes of one rank */

/* The splits follow each other. */
typedef struct run_features {
    tally_source source;
    size_t first[4];
    tally_real *x;
    int32_t *label;
} run_features;

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const run_features *f = s->inner;

    for (size_t i = 0; i < n; i++) {
        const size_t row = f->first[split] + (size_t)rows[i];

        memcpy(x + i * s->features, f->x + row * s->features, s->features * sizeof *x);
        label[i] = f->label[row];
    }
    return TALLY_OK;
}

static const tally_source_ops cached = {
    .about = {.name = "features",
              .brief = "the output of a frozen backbone",
              .paper = ""},
    .fetch = fetch,
};

/* Values per sample; 0 if the backbone is trained or its input or output varies. */
static size_t count_features(const tally_run *run)
{
    const tally_config *o = run->options;
    const tally_net *net = tally_net_of(&run->net);

    if (!net || !tally_pretrained_classifies(net->pretrained) || run->like ||
        o->pipeline > 1 ||
        tally_spec_provides(&tally_shards_family, o->shards, "private_files") ||
        !tally_config_is_default("augment", o->augment) ||
        !tally_config_is_default("adversary", o->adversary) ||
        !tally_config_is_default("attack", o->attack) ||
        tally_net_trains_before(net, net->pretrained->head) ||
        net->pretrained->files.count == 0 || (run->resume && run->step >= run->steps))
        return 0;
    for (size_t i = 0; i < net->pretrained->head; i++)
        if (tally_provides(&net->layers[i].ops->about, NULL, "training_noise"))
            return 0;
    return net->layers[net->pretrained->head].in;
}

/* The features of a block, and then its labels. */
static tally_status compute_block(tally_run *run, const run_features *f,
                                  tally_split split, size_t first, tally_real *to)
{
    const size_t all = f->first[split + 1] - f->first[split],
                 count = first < all ? tally_min(all - first, BLOCK) : 0;
    uint64_t rows[BLOCK];
    int32_t label[BLOCK] = {0};

    for (size_t i = 0; i < count; i++)
        rows[i] = first + i;
    TALLY_TRY(tally_source_labels(&run->source, split, rows, count, label));
    memcpy(to + BLOCK * f->source.features, label, sizeof label);
    return tally_net_outputs(&run->net, run->w, (tally_samples){split, rows, count, 1},
                             tally_net_of(&run->net)->pretrained->head, to);
}

static tally_status compute_round(tally_run *run, run_features *f, tally_split split,
                                  size_t first)
{
    const size_t width = f->source.features, each = BLOCK * (width + 1),
                 end = f->first[split + 1];
    TALLY_SCOPED tally_real *own = tally_allocate(each, sizeof *own);
    TALLY_SCOPED tally_real *all = NULL;
    const tally_status status =
        own ? compute_block(run, f, split, first + BLOCK * (size_t)run->comm->rank, own)
            : TALLY_FAIL(MEMORY, "no memory for features");

    if (status)
        return tally_agree(run->comm, status); /* as the others do in the gather */
    TALLY_TRY(tally_gather_new(run->comm, own, each * sizeof *own, &all));
    for (size_t r = 0, row = f->first[split] + first;
         r < (size_t)run->comm->size && row < end; r++, row += BLOCK) {
        const size_t count = tally_min(end - row, BLOCK);

        memcpy(f->x + row * width, all + r * each, count * width * sizeof *all);
        memcpy(f->label + row, all + r * each + BLOCK * width,
               count * sizeof *f->label);
    }
    return TALLY_OK;
}

static tally_status compute(tally_run *run, run_features *f)
{
    double told = tally_monotonic_seconds();

    run_say(run, "the backbone is frozen: computing the features of %zu samples once",
            f->first[3]);
    for (tally_split split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        for (size_t i = 0; i < f->first[split + 1] - f->first[split];
             i += BLOCK * (size_t)run->comm->size) {
            if (tally_monotonic_seconds() > told + progress_seconds) {
                told = tally_monotonic_seconds();
                run_say(run, "%zu of %zu samples have their features",
                        f->first[split] + i, f->first[3]);
            }
            TALLY_TRY(compute_round(run, f, split, i));
        }
    return TALLY_OK;
}

static tally_status allocate(tally_run *run, size_t width)
{
    const tally_source *s = &run->source;
    const size_t before_test = s->train_count + s->validate_count,
                 all = before_test + s->test_count;
    tally_arena *memory = &run_internals_of(run)->memory;
    run_features *f = tally_arena_allocate(memory, 1, sizeof *f);
    tally_real *x = tally_arena_allocate(memory, all * width, sizeof *x);
    int32_t *label = tally_arena_allocate(memory, all, sizeof *label);
    const tally_source source = {.ops = &cached,
                                 .features = width,
                                 .classes = s->classes,
                                 .train_count = s->train_count,
                                 .test_count = s->test_count,
                                 .validate_count = s->validate_count,
                                 .inner = f};

    TALLY_TRY(tally_arena_check(memory, "the features of %zu samples", all));
    *f = (run_features){
        source, {0, s->train_count, before_test, all},
         x, label
    };
    run_internals_of(run)->features = f;
    return TALLY_OK;
}

static bool fits(const tally_source *s, size_t width)
{
    const double samples = (double)(s->train_count + s->validate_count + s->test_count);

    return samples * (double)width * sizeof(tally_real) <= max_bytes;
}

bool run_will_cache_features(const tally_run *run)
{
    const size_t width = count_features(run);

    return width > 0 && !run_internals_of(run)->features && fits(&run->source, width);
}

tally_status run_cache_features(tally_run *run)
{
    const size_t width = count_features(run);

    if (width == 0) return TALLY_OK;
    if (!fits(&run->source, width)) {
        run_say(
            run,
            "the features of the frozen backbone would take over 2 GiB, so each step computes its own");
        return TALLY_OK;
    }
    TALLY_TRY(tally_agree(run->comm, allocate(run, width)));
    run_features *f = run_internals_of(run)->features;

    TALLY_TRY(compute(run, f));
    return tally_agree(run->comm,
                       tally_net_use_features(&run->net,
                                              tally_net_of(&run->net)->pretrained->head,
                                              &f->source, run_micro_batch(run)));
}
