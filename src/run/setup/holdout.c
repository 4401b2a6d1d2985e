/* holdout.c — turns --validate into the number of samples that a run holds out.
 *
 *     N           the end of a seeded permutation
 *     fraction    the same, stratified if the samples have classes
 *     auto        a fraction that depends on the data; the run stores that fraction
 *
 * The stored option and the seed therefore identify the held-out rows.  A block order holds out
 * a part of each block instead: data/order/layout.c.  On data that has changed since an earlier run, that run's
 * record decides: data/split/continued.c. */

#include "data/holdout.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/files/list.h"
#include "run/config/config.h"
#include "run/data/order.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "run/setup/earlier_samples.h"
#include "run/setup/setup.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

/* --validate takes precedence over the validation files of a folder, which are stored last. */
static void drop_validation_files(tally_run *run)
{
    tally_source *s = &run->source;
    size_t used = strlen(s->note);

    if (!s->validate_count || tally_spec_has_key(run->options->data, "validation") ||
        !(tally_provides(&s->ops->about, NULL, "sequences") ||
          tally_provides(&s->ops->about, NULL, "tabular") ||
          tally_provides(&s->ops->about, NULL, "token_files") ||
          tally_provides(&s->ops->about, NULL, "labeled_texts")))
        return;
    s->validate_count = 0;
    s->label_bytes[TALLY_VALIDATE] = s->label_bytes[TALLY_TRAIN];
    tally_text_append(s->note, sizeof s->note, &used,
                      "; --validate replaces the validation files");
}

tally_status run_stratify(tally_run *run, const tally_saved_schema *earlier)
{
    tally_source *s = &run->source;
    double size;

    if (!s->ops) return TALLY_OK;
    TALLY_TRY(tally_holdout_parse(run->options->holdout, &size));
    if (isnan(size)) size = tally_holdout_default(s);
    if (size > 0) drop_validation_files(run);
    const uint64_t seed = earlier->found ? earlier->apart : run->options->seed;
    earlier_samples *e = run_internals_of(run)->samples;

    if (!e || !e->follows_record)
        return run_follows_blocks(run) ? TALLY_OK
                                       : tally_source_stratify(s, seed, size);
    e->split.size = size;
    e->split.seed = seed;
    e->split.is_new_run = !run->resume && !run->like;
    e->split.has_blocks = run_follows_blocks(run);
    TALLY_TRY(tally_source_continue_split(s, &e->split));
    if (e->split.is_new_run && size > 0 && !e->split.held_out &&
        request_overrides(run->config, "validate"))
        return run_refuse_validation(run, "0");
    return TALLY_OK;
}

tally_status run_refuse_validation(const tally_run *run, const char *allowed)
{
    return TALLY_FAIL(
        MISMATCH,
        "the run would validate on samples that %s has trained on; use --validate %s, or other samples as --validation-data",
        run->options->start, allowed);
}

tally_status run_size_holdout(tally_run *run)
{
    const tally_source *s = run->f->source;
    double size;

    TALLY_TRY(tally_holdout_parse(run->options->holdout, &size));
    if (isnan(size)) {
        size = tally_holdout_default(s);
        if (s->train_count < TALLY_HOLDOUT_ROWS_LEAST && !s->validate_count &&
            !s->test_count && !run->like) {
            size_t used = strlen(run->source.note);

            tally_text_append(run->source.note, sizeof run->source.note, &used,
                              "%stoo few samples to hold out a validation set by "
                              "default (--validate 0.2 holds out a fifth)",
                              used ? "; " : "");
        }
    }
    const earlier_samples *e = run_internals_of(run)->samples;

    return tally_config_hold_out(run, size,
                                 e && e->follows_record
                                     ? e->split.held_out
                                     : tally_holdout_count(size, s->train_count));
}

tally_status run_omit_trained_samples(tally_run *run)
{
    const earlier_samples *e = run_internals_of(run)->samples;
    uint64_t *const count[] = {[TALLY_VALIDATE] = &run->sampler.validate_count,
                               [TALLY_TEST] = &run->sampler.test_count};

    for (tally_split split = TALLY_VALIDATE; e && split <= TALLY_TEST; split++) {
        const uint64_t omitted = e->split.omitted[split];
        size_t used = strlen(run->source.note);

        if (!omitted) continue;
        *count[split] -= omitted;
        if (!*count[split] && e->split.is_new_run &&
            request_overrides(run->config,
                              split == TALLY_TEST ? "data.test" : "data.validation"))
            return TALLY_FAIL(MISMATCH, "%s has trained on all %s samples; name others",
                              run->options->start, tally_split_words[split]);
        tally_text_append(run->source.note, sizeof run->source.note, &used,
                          "%sleft out: %" PRIu64
                          " %s sample%s that the model has been trained on",
                          used ? "; " : "", omitted, tally_split_words[split],
                          tally_text_plural(omitted));
    }
    return TALLY_OK;
}

/* A stored run opens whatever its options. */
tally_status run_check_early_stop(const tally_run *run)
{
    if (!run->options->early_stop || run->sampler.validate_count || run->like ||
        !request_overrides(run->config, "early_stop"))
        return TALLY_OK;
    if (run->resume || !run->f->source ||
        run_internals_of(run)->facts.order.fixes_holdout)
        return TALLY_FAIL(
            OPTION,
            "--early-stop needs a validation set, which this run cannot have; use --early-stop 0");
    return TALLY_FAIL(OPTION, "--early-stop needs a validation set: add %s",
                      run->sampler.held_out  ? "--validation-data PATH"
                      : run->source.overlaps ? "--data.validate 0.05"
                                             : "--validate 0.2");
}
