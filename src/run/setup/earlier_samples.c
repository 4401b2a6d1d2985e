/* earlier_samples.c — which samples the weights of a run have been trained on.
 *
 *     "samples": {"training": ..., "validation": ..., "test": ..., ...}
 *
 * The description has the fingerprints of the rows that this run or an earlier one has trained on, and of those
 * that it holds out.  A text and a graph keep such a record in their schemas.  Without one, the files and the
 * statistics in the schema tell whether the data is the same, has changed, or is unrelated. */

#include "run/setup/earlier_samples.h"

#include "tally/collective.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/collective/butterfly/merge.h"
#include "data/files/list.h"
#include "data/holdout.h"
#include "data/json.h"
#include "data/source.h"
#include "data/split/statistics.h"
#include "plan/request/stored_source.h"
#include "run/checkpoint/description.h"
#include "run/data/files.h"
#include "run/data/order.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "run/setup/sample_recovery.h"
#include "train/research/task/task.h"

#include <string.h>

/* The samples of meta-learning are episodes, which draw from all rows.  An evaluation records nothing. */
static bool has_fingerprints(const tally_run *run)
{
    return tally_source_has_fingerprints(&run->source) &&
           (run->like || tally_source_fits_record(&run->source)) &&
           !tally_spec_provides(&tally_task_family, run->options->task, "episodes");
}

/* The built-in data sets cannot change. */
static bool has_record(const tally_run *run)
{
    return has_fingerprints(run) && stored_source_has_files(run->options->data) &&
           run_reads_any_row(run);
}

/* ---- the files ---- */

static tally_status compare_files(const tally_run *run,
                                  const tally_saved_schema *earlier,
                                  const json_t *description, files_relation *relation)
{
    const char *stored = tally_description_option(description, "data");
    tally_status status = TALLY_OK;
    earlier_samples *e = run_internals_of(run)->samples;

    e->is_related = earlier->has_same_data || stored_source_has_same_training(
                                                  stored, run->options->data, &status);
    TALLY_TRY(status);
    TALLY_TRY(run_files_compare(run, description, e->is_related, relation));
    if (*relation != FILES_SAME || !earlier->has_same_data || earlier->is_unchecked ||
        json_object_get(description, "files") || !stored_source_has_files(stored))
        return TALLY_OK;
    const uint64_t hash = run_earlier_data_hash(run, description);

    if (hash) *relation = hash == run->source.hash ? FILES_IDENTICAL : FILES_CHANGED;
    return TALLY_OK;
}

/* The size of the training data over that of the earlier run, or 0.  An export has no list of files. */
static double find_growth(const tally_run *run, const json_t *description)
{
    const json_t *sets = json_object_get(json_object_get(description, "files"), "sets");
    const json_t *training =
        json_object_get(json_array_get(sets, 0), tally_split_words[TALLY_TRAIN]);
    const double before = json_number_value(
        training
            ? json_object_get(training, "bytes")
            : json_object_get(json_object_get(description, "schema"), "input_bytes"));

    return before > 0 ? (double)run_files_training_bytes(run) / before : 0;
}

/* Files under another name may be a changed copy.  If a record tells the unchanged rows, only edited columns
 * remain to be found. */
static tally_status compare_statistics(const tally_run *run, const json_t *description,
                                       bool is_exact, files_relation *files)
{
    const tally_source *s = &run->source;
    earlier_samples *e = run_internals_of(run)->samples;

    if (e->is_related || *files == FILES_IDENTICAL ||
        !tally_source_has_fingerprints(s) || (is_exact && s->shape[0]) ||
        !stored_source_has_files(run->options->data) || !run_reads_any_row(run))
        return TALLY_OK;
    TALLY_TRY(tally_statistics_match(s, json_object_get(description, "schema"),
                                     is_exact ? 0 : find_growth(run, description),
                                     &e->is_related));
    if (e->is_related && *files == FILES_UNRELATED) *files = FILES_CHANGED;
    return TALLY_OK;
}

/* For a text without a record.  Appending to it moves its held-out end away from what was trained on. */
static bool may_have_trained_end(const char *spec, const char *stored,
                                 files_relation files)
{
    const bool has_test_file = tally_spec_has_key(spec, "test");
    char validate[TALLY_PATH_MOST];

    if (files == FILES_SAME)
        return !has_test_file && tally_spec_has_key(stored, "test");
    if (files != FILES_CHANGED) return false;
    return !has_test_file || (stored_spec_value(spec, "validate", validate) &&
                              strcmp(validate, "0") != 0);
}

static bool has_overlap(const tally_run *run, const json_t *description,
                        files_relation files)
{
    const char *spec = run->options->data, *schema = run->source.schema;
    const bool is_text = stored_source_is_text(spec);

    if (!schema ||
        !(is_text || tally_spec_provides(&tally_source_family, spec, "graph_nodes")))
        return false;
    if (strstr(schema, "\"" TALLY_OVERLAP_KEY "\":true")) return true;
    return is_text &&
           !json_object_get(json_object_get(description, "schema"),
                            TALLY_SAMPLES_KEY) &&
           may_have_trained_end(spec, tally_description_option(description, "data"),
                                files);
}

/* ---- the rows ---- */

/* The features of the other precision differ in their last bits. */
static const json_t *usable_record(const json_t *description)
{
    return strcmp(tally_json_text_at(description, "precision"), TALLY_REAL_DTYPE) == 0
               ? json_object_get(description, TALLY_SAMPLES_KEY)
               : NULL;
}

/* The earlier run has held out duplicates of its training rows.  Its evaluation scores them as it did. */
static bool would_validate_duplicates(const tally_run *run, const tally_split_record *r)
{
    return !run->like &&
           tally_fingerprints_intersect(&r->of[TALLY_VALIDATE], &r->of[TALLY_TRAIN]);
}

/* A hash of each image selects it, so an edit draws it anew. */
static bool draws_test_set(const char *spec)
{
    char value[TALLY_PATH_MOST];

    return stored_spec_value(spec, "test", value) &&
           tally_text_real(value, &(double){0});
}

/* Other data options may give the same files other features, so that no sample is recognized. */
static tally_status compare_rows(const tally_run *run, const json_t *record,
                                 earlier_samples *e)
{
    const tally_split_match *match = &e->match;

    e->split.summary = tally_rows_summary_parse(record);
    e->split.is_evaluation = run->like != NULL;
    TALLY_TRY(tally_split_match_find(&e->match, &run->source, &e->split));
    const bool is_same = match->order == e->split.summary.order[TALLY_TRAIN];
    const bool has_known = match->fresh < run->source.train_count;

    e->split.may_be_edited = match->replaces && (e->is_related || match->shares_most);
    e->split.omits_test = e->split.may_be_edited && !match->shares_most &&
                          run->source.test_count && draws_test_set(run->options->data);
    e->follows_record = match->moved || e->split.omits_test ||
                        (has_known && (e->follows_record || !is_same));
    if (is_same && !would_validate_duplicates(run, &e->record))
        e->relation = SAMPLES_SAME;
    else if (e->follows_record)
        e->relation = SAMPLES_CONTINUED;
    return TALLY_OK;
}

static bool has_other_size(const tally_run *run, const json_t *description)
{
    double before, now;

    if (!tally_holdout_parse(tally_description_option(description, "validate"),
                             &before) &&
        !tally_holdout_parse(run->options->holdout, &now))
        return before < now || before > now;
    tally_error_clear();
    return false;
}

static tally_status compare_samples(const tally_run *run, const json_t *description,
                                    const json_t *record, files_relation files)
{
    earlier_samples *e = run_internals_of(run)->samples;
    const bool was_continued =
        json_is_true(json_object_get(description, CONTINUED_SPLIT_KEY));
    const bool is_resized = run->like && has_other_size(run, description);
    const bool is_same = files == FILES_IDENTICAL || files == FILES_SAME;

    e->has_overlap = !(run->like && files == FILES_IDENTICAL) &&
                     has_overlap(run, description, files);
    e->relation = is_same && !was_continued  ? SAMPLES_SAME
                  : files == FILES_UNRELATED ? SAMPLES_UNRELATED
                                             : SAMPLES_UNKNOWN;
    if (!record || !has_fingerprints(run)) return TALLY_OK;
    TALLY_TRY(tally_split_record_parse(&e->record, record));
    if (!has_record(run) && !(was_continued && files == FILES_IDENTICAL))
        return TALLY_OK;
    e->follows_record =
        was_continued || is_resized || would_validate_duplicates(run, &e->record);
    return files == FILES_IDENTICAL && !e->follows_record
               ? TALLY_OK
               : compare_rows(run, record, e);
}

/* ---- the three uses of an earlier run ---- */

static tally_status resume(const tally_run *run, const json_t *description)
{
    earlier_samples *e = run_internals_of(run)->samples;

    e->relation = SAMPLES_SAME;
    e->follows_record = json_is_true(json_object_get(description, CONTINUED_SPLIT_KEY));
    if (e->follows_record && !usable_record(description))
        return TALLY_FAIL(
            MISMATCH,
            "the split of this run cannot be repeated in another precision; use --init-from");
    return tally_split_record_parse(&e->record, usable_record(description));
}

/* Whether one file stands for both the training set and the test set, as in tools/console/eval/test_data.c. */
static bool tests_whole_file(const char *spec)
{
    char training[TALLY_PATH_MOST], test[TALLY_PATH_MOST];

    return (stored_spec_value(spec, "train", training) ||
            stored_spec_value(spec, "file", training)) &&
           stored_spec_value(spec, "test", test) && strcmp(training, test) == 0 &&
           stored_source_file_bytes(spec, &(tally_status){0}) > 0;
}

/* All ranks must find the same record without communication, so they must see the same files. */
static bool may_recover(const tally_run *run)
{
    return run->comm->nodes <= 1 && has_record(run) &&
           (request_overrides(run->config, "data.test") ||
            request_overrides(run->config, "data.validation"));
}

/* Nothing tells which samples of other files a run without a record has not seen. */
static tally_status evaluate(const tally_run *run, const tally_saved_schema *earlier,
                             const json_t *description)
{
    earlier_samples *e = run_internals_of(run)->samples;
    const json_t *stored = usable_record(description);
    json_auto_t *recovered =
        !stored && may_recover(run)
            ? run_recover_samples_locally(run, earlier, description)
            : NULL;
    const json_t *record = stored ? stored : recovered;
    const bool is_whole = tests_whole_file(run->options->data);
    files_relation files = FILES_UNRELATED;

    TALLY_TRY(compare_files(run, earlier, description, &files));
    /* The hash of the data may ignore a test file that is also the training file. */
    if (files == FILES_IDENTICAL && is_whole) files = FILES_SAME;
    TALLY_TRY(compare_statistics(run, description, true, &files));
    TALLY_TRY(compare_samples(run, description, record, files));
    if (!record && e->relation == SAMPLES_UNRELATED &&
        json_object_get(description, "files"))
        e->relation = SAMPLES_UNKNOWN;
    memcpy(e->is_trained, e->match.is_trained, sizeof e->is_trained);
    if (is_whole && !e->match.is_own[TALLY_TEST] &&
        (record ? e->split.may_be_edited : files != FILES_UNRELATED)) {
        e->is_trained[TALLY_TEST] = true;
        e->follows_record = false;
    }
    return TALLY_OK;
}

/* Hosts may differ in the files that they have. */
static tally_status begin(tally_run *run, const tally_saved_schema *earlier,
                          const json_t *description)
{
    earlier_samples *e = run_internals_of(run)->samples;
    const bool has_data = description && run->source.ops;
    const json_t *record = usable_record(description);
    json_auto_t *recovered = NULL;
    files_relation files = FILES_UNRELATED;

    TALLY_TRY(tally_agree(run->comm,
                          has_data ? compare_files(run, earlier, description, &files)
                                   : TALLY_OK));
    TALLY_TRY(run_recover_samples(
        run, earlier,
        !record && files != FILES_IDENTICAL && has_record(run) ? description : NULL,
        &recovered));
    if (recovered) record = recovered;
    TALLY_TRY(tally_agree(
        run->comm,
        has_data && run->comm->rank == 0
            ? compare_statistics(run, description, record && has_record(run), &files)
            : TALLY_OK));
    uint64_t merged = files;

    TALLY_TRY(tally_merge_max(run->comm, &merged));
    files = (files_relation)merged;
    e->is_related = files != FILES_UNRELATED;
    TALLY_TRY(tally_agree(run->comm,
                          has_data ? compare_samples(run, description, record, files)
                                   : TALLY_OK));
    merged = e->relation;
    TALLY_TRY(tally_merge_max(run->comm, &merged));
    e->relation = (sample_relation)merged;
    return TALLY_OK;
}

tally_status run_compare_samples(tally_run *run, const tally_saved_schema *earlier,
                                 const json_t *description)
{
    run_internals *in = run_internals_of(run);

    in->samples = tally_arena_allocate(&in->memory, 1, sizeof *in->samples);
    const tally_status status = tally_arena_check(&in->memory, "a record of samples");

    TALLY_TRY(run->resume || run->like ? status : tally_agree(run->comm, status));
    *in->samples = (earlier_samples){.split.earlier = &in->samples->record};
    if (!run->resume && !run->like) return begin(run, earlier, description);
    if (!description || !run->source.ops || run->source.unlabelled) return TALLY_OK;
    return run->like ? evaluate(run, earlier, description) : resume(run, description);
}

const char *run_overlap_advice(const tally_run *run)
{
    return tally_provides(&run->source.ops->about, NULL, "graph_nodes")
               ? "use the earlier graph and split, or name other nodes with --data.split"
               : "use the earlier data, or name other samples with --test-data";
}

static tally_status check_split(const tally_run *run, tally_split split)
{
    const earlier_samples *e = run_internals_of(run)->samples;

    if (!e || split == TALLY_TRAIN) return TALLY_OK;
    const bool is_drawn = split == TALLY_VALIDATE && run->sampler.held_out;

    if (!e->has_overlap && !(is_drawn && e->relation == SAMPLES_UNKNOWN))
        return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH, "the model may have been trained on the %s samples of this data; %s",
        split == TALLY_TEST ? "test" : "validation", run_overlap_advice(run));
}

/* Rank 0 knows the files. */
tally_status run_check_scored_split(const tally_run *run, tally_split split)
{
    if (!run->like) return TALLY_OK;
    return tally_agree(run->crew, run->crew->rank ? TALLY_OK : check_split(run, split));
}

bool run_scores_training_data(const tally_run *run, tally_split split)
{
    const earlier_samples *e = run_internals_of(run)->samples;

    return e && e->is_trained[split];
}

/* ---- storing ---- */

tally_status run_describe_samples(const tally_run *run, json_t *description)
{
    const earlier_samples *e = run_internals_of(run)->samples;
    const bool follows_record = e && e->follows_record;
    TALLY_SCOPED_SPLIT_RECORD record = {0};

    if (!run->f->source || !(follows_record || has_record(run))) return TALLY_OK;
    json_t *json = NULL;

    if (e)
        tally_fingerprints_add_all(&record.of[TALLY_TRAIN], &e->record.of[TALLY_TRAIN]);
    TALLY_TRY(tally_rows_record_print(&record, &run->source, &run->sampler, &json));
    if (json_object_set_new(description, TALLY_SAMPLES_KEY, json) ||
        (follows_record &&
         json_object_set_new(description, CONTINUED_SPLIT_KEY, json_true())))
        return TALLY_FAIL(MEMORY, "no memory for the manifest");
    return TALLY_OK;
}

void run_close_samples(tally_run *run)
{
    earlier_samples *e = run_internals_of(run)->samples;

    if (e) tally_split_record_close(&e->record);
}
