/* holdout_choice.c — decides what a new run validates on, before its plan is made.
 *
 *     --init-from, with the same data    the samples that the earlier run held out, or none
 *     --early-stop, with tiny data       a fifth of the samples
 *
 * A validation set on which the model has been trained is refused. */

#include "tally/collective.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "comm/collective/butterfly/merge.h"
#include "data/holdout.h"
#include "data/json.h"
#include "plan/request/stored_source.h"
#include "run/checkpoint/description.h"
#include "run/plan/request.h"
#include "run/setup/setup.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The hash also covers the test set, so other data options leave the decision to the training files. */
static bool has_same_samples(const tally_run *run, const tally_saved_schema *earlier,
                             const json_t *description, tally_status *status)
{
    const uint64_t hash = strtoull(
        tally_json_text_at(json_object_get(description, "files"), "data"), NULL, 16);

    if (hash && hash == run->source.hash) return true;
    if (earlier->has_same_data) return !hash;
    return stored_source_has_same_training(
        tally_description_option(description, "data"), run->options->data, status);
}

/* A text or a graph holds out samples by itself. */
static tally_status check_split_keys(const tally_run *run, const char *stored)
{
    static const char *const keys[] = {"validate", "seed", "per_class"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const tally_substring before = tally_spec_value(NULL, stored, keys[i]),
                              now = tally_spec_value(NULL, run->options->data, keys[i]);

        if (!before.at || !now.at ||
            (before.length == now.length && memcmp(before.at, now.at, now.length) == 0))
            continue;
        return TALLY_FAIL(
            MISMATCH,
            "with --data.%s %.*s the run would validate on samples that %s has trained on; use --data.%s %.*s",
            keys[i], (int)now.length, now.at, run->options->start, keys[i],
            (int)before.length, before.at);
    }
    return TALLY_OK;
}

static tally_status inherit(tally_run *run, tally_saved_schema *earlier,
                            const json_t *description)
{
    const bool validates =
        earlier->holds_out && !json_is_false(json_object_get(description, "validates"));
    const char *stored =
        validates ? tally_description_option(description, "validate") : "0";
    double before, size;

    TALLY_TRY(tally_holdout_parse(stored, &before));
    TALLY_TRY(tally_holdout_parse(run->options->holdout, &size));
    if (!request_overrides(run->config, "validate")) size = (double)NAN;
    if (run->source.validate_count && !(size > 0))
        return check_split_keys(run, tally_description_option(description, "data"));
    earlier->shares_holdout = before > 0 && (size > 0 || isnan(size));
    if (isnan(size)) return tally_settings_record(run->config, "validate", stored);
    /* Fewer samples from the end of the same permutation are among the earlier ones. */
    if (!(size > 0) ||
        (size <= before && (size >= before || (size >= 1 && !earlier->order))))
        return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "the run would validate on samples that %s has trained on; use --validate %s, or other samples as --validation-data",
        run->options->start, stored);
}

/* Hosts may differ in the files that they have. */
static tally_status follow_earlier(tally_run *run, tally_saved_schema *earlier)
{
    json_auto_t *description = NULL;
    tally_status status = tally_description_find(&description, run->options->start);
    uint64_t is_same = description && run->source.ops &&
                       has_same_samples(run, earlier, description, &status);

    TALLY_TRY(tally_agree(run->comm, status));
    TALLY_TRY(tally_merge_max(run->comm, &is_same));
    if (!is_same) return TALLY_OK;
    earlier->has_same_data = earlier->fixes_holdout = true;
    return tally_agree(run->comm, inherit(run, earlier, description));
}

tally_status run_choose_holdout(tally_run *run, tally_saved_schema *earlier)
{
    const tally_source *s = &run->source;

    if (run->resume) return TALLY_OK;
    if (run->options->start) TALLY_TRY(follow_earlier(run, earlier));
    if (!s->ops) return TALLY_OK;
    if (s->validate_count)
        return tally_agree(run->comm,
                           stored_source_check_validation(run->options->data));
    return run->options->early_stop && strcmp(run->options->holdout, "auto") == 0 &&
                   !s->overlaps && s->train_count > 1 &&
                   s->train_count < TALLY_HOLDOUT_ROWS_LEAST
               ? tally_settings_record(run->config, "validate", "0.2")
               : TALLY_OK;
}
