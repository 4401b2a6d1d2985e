/* holdout_choice.c — decides what a new run validates on, before its plan is made.
 *
 *     --init-from, with the same data    the samples that the earlier run held out, or none
 *     --init-from, with changed data     those and a share of the new ones; none if they cannot be told apart
 *     --early-stop, with tiny data       a fifth of the samples
 *
 * A validation set on which the model has been trained is refused. */

#include "tally/collective.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/holdout.h"
#include "plan/request/stored_source.h"
#include "run/checkpoint/description.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "run/setup/earlier_samples.h"
#include "run/setup/setup.h"

#include <math.h>
#include <string.h>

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

/* The --validate of the earlier run, if that has validated with it. */
static const char *stored_size(const tally_saved_schema *earlier,
                               const json_t *description)
{
    const bool validates =
        earlier->holds_out && !json_is_false(json_object_get(description, "validates"));

    return validates ? tally_description_option(description, "validate") : "0";
}

/* stored: the most that may be held out. */
static tally_status inherit(tally_run *run, tally_saved_schema *earlier,
                            const char *stored)
{
    double before, size;

    earlier->fixes_holdout = true;
    TALLY_TRY(tally_holdout_parse(stored, &before));
    TALLY_TRY(tally_holdout_parse(run->options->holdout, &size));
    if (!request_overrides(run->config, "validate")) size = (double)NAN;
    if (run->source.validate_count && !(size > 0)) return TALLY_OK;
    earlier->shares_holdout = before > 0 && (size > 0 || isnan(size));
    if (isnan(size)) return tally_settings_record(run->config, "validate", stored);
    /* Fewer samples from the end of the same permutation are among the earlier ones. */
    if (!(size > 0) ||
        (size <= before && (size >= before || (size >= 1 && !earlier->order))))
        return TALLY_OK;
    return run_refuse_validation(run, stored);
}

static tally_status inherit_nothing(tally_run *run, tally_saved_schema *earlier)
{
    tally_source *s = &run->source;
    size_t used = strlen(s->note);

    if (earlier->holds_out && !s->validate_count &&
        !request_overrides(run->config, "validate"))
        tally_text_append(
            s->note, sizeof s->note, &used,
            "%sno validation set, since the initial weights may have been trained on any of these samples",
            used ? "; " : "");
    return inherit(run, earlier, "0");
}

/* Unless the user asks for it, a handful of rows does not choose the model. */
static bool has_few_untrained(const tally_run *run, const earlier_samples *e)
{
    const size_t held_out = e->match.held_out,
                 fresh = e->split.may_be_edited ? 0 : e->match.fresh;

    if (run->options->early_stop || request_overrides(run->config, "validate"))
        return !held_out && fresh < 2;
    return 2 * held_out <= tally_fingerprints_count(&e->record.of[TALLY_VALIDATE]) &&
           10 * held_out + fresh < TALLY_HOLDOUT_ROWS_LEAST;
}

static tally_status follow_earlier(tally_run *run, tally_saved_schema *earlier,
                                   const json_t *description)
{
    const earlier_samples *e = run_internals_of(run)->samples;
    const char *stored = stored_size(earlier, description);
    const bool has_record =
        json_object_get(json_object_get(description, "schema"), TALLY_SAMPLES_KEY);

    if (run->source.validate_count && (e->relation == SAMPLES_SAME ||
                                       (e->relation == SAMPLES_UNKNOWN && !has_record)))
        TALLY_TRY(check_split_keys(run, tally_description_option(description, "data")));
    if (e->has_overlap)
        return TALLY_FAIL(
            MISMATCH,
            "the run would validate or test on samples that %s may have trained on; %s",
            run->options->start, run_overlap_advice(run));
    switch (e->relation) {
    case SAMPLES_UNRELATED:
        return TALLY_OK;
    case SAMPLES_SAME:
        earlier->has_same_data = true;
        return inherit(run, earlier, stored);
    case SAMPLES_CONTINUED:
        if (has_few_untrained(run, e)) break;
        earlier->skips_validation = false;
        if (strcmp(stored, "0") == 0 || run->source.validate_count ||
            request_overrides(run->config, "validate"))
            return TALLY_OK;
        return tally_settings_record(run->config, "validate", stored);
    case SAMPLES_UNKNOWN:
        break;
    }
    return inherit_nothing(run, earlier);
}

static tally_status compare_with_earlier(tally_run *run, tally_saved_schema *earlier)
{
    const char *path = run->like     ? run->like
                       : run->resume ? run->resume
                                     : run->options->start;
    const bool is_new = !run->like && !run->resume;
    json_auto_t *description = NULL;

    if (!path) return TALLY_OK;
    const tally_status status =
        earlier->found ? tally_description_find(&description, path) : TALLY_OK;

    TALLY_TRY(is_new ? tally_agree(run->comm, status) : status);
    TALLY_TRY(run_compare_samples(run, earlier, description));
    return is_new ? tally_agree(run->comm, follow_earlier(run, earlier, description))
                  : TALLY_OK;
}

tally_status run_choose_holdout(tally_run *run, tally_saved_schema *earlier)
{
    const tally_source *s = &run->source;
    const tally_status status = compare_with_earlier(run, earlier);

    if (run->like) return status;
    if (run->resume) return tally_agree(run->comm, status);
    TALLY_TRY(status);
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
