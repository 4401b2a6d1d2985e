/* rewind.c — takes a run folder back to an earlier checkpoint.
 *
 *     set aside    copy the metrics to OUT/abandoned-N and truncate them; move the verdict, probes,
 *                  best/ and checkpoints of later steps there
 *     adopt        if OUT lacks the checkpoint: copy the records of its run, then link its files
 *
 * Each phase ends with the rename that makes it unnecessary, so a kill only repeats it. */

#include "run/checkpoint/rewind/rewind.h"

#include "base/allocation.h"
#include "base/mirror.h"
#include "base/system/directory.h"
#include "data/json.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/rewind/location.h"
#include "run/metrics/metrics.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- the record ---- */

tally_status rewind_record(json_t **record, const json_t *previous,
                           const char *checkpoint, uint64_t command)
{
    TALLY_SCOPED_MANIFEST m = {0};
    char real[TALLY_PATH_MOST];

    TALLY_TRY(tally_manifest_read(&m, checkpoint));
    if (!previous) previous = json_object_get(m.run, REWIND_KEY);
    json_t *steps = json_array();

    json_array_extend(steps, json_object_get(previous, "steps"));
    json_array_append_new(steps, json_integer((json_int_t)m.step));
    *record =
        json_pack("{s:o, s:s, s:o, s:o}", "steps", steps, "checkpoint",
                  tally_mirror_original(realpath(checkpoint, real) ? real : checkpoint),
                  "id", json_sprintf("%016" PRIx64, m.xxh3), "command",
                  json_sprintf("%016" PRIx64, command));
    return *record ? TALLY_OK
                   : TALLY_FAIL(FORMAT, "the path %s is not UTF-8", checkpoint);
}

size_t rewind_count(const json_t *record)
{
    return json_array_size(json_object_get(record, "steps"));
}

static uint64_t step_at(const json_t *record, size_t i)
{
    return (uint64_t)json_integer_value(
        json_array_get(json_object_get(record, "steps"), i));
}

uint64_t rewind_step(const json_t *record)
{
    return step_at(record, rewind_count(record) - 1);
}

bool rewind_is_repeated(const json_t *record, uint64_t command, bool changes_folder)
{
    return strtoull(tally_json_text_at(record, "command"), NULL, 16) == command &&
           (changes_folder || !json_object_get(record, REWIND_CONTINUED_KEY));
}

tally_status rewind_abandoned_path(char path[TALLY_PATH_MOST], const char *out,
                                   const json_t *record)
{
    return tally_path(path, "%s/abandoned-%zu", out, rewind_count(record));
}

/* ---- files ---- */

/* A manifest that is missing or damaged leaves m->xxh3 at 0. */
static tally_status find_manifest(tally_manifest *m, const char *folder)
{
    const tally_status status = tally_manifest_read(m, folder);

    if (status) tally_manifest_close(m);
    return status == TALLY_CORRUPT || status == TALLY_FORMAT ? TALLY_OK : status;
}

/* A file that `to` has already stays as it is. */
static tally_status copy_once(const char *from, const char *to, const char *name)
{
    bool is_copied;

    TALLY_TRY(tally_directory_has(to, name, &is_copied));
    return is_copied ? TALLY_OK : tally_directory_copy_file(from, to, name);
}

/* These files of a run folder belong to all of its checkpoints. */
static tally_status copy_run_files(const char *from, const char *to)
{
    TALLY_TRY(copy_once(from, to, "reference.safetensors"));
    TALLY_TRY(copy_once(from, to, "python-omitted.json"));
    return copy_once(from, to, "python-labels.json");
}

/* ---- setting aside ---- */

typedef struct rewinding {
    const char *out;
    const json_t *record;
    uint64_t step;
    bool is_new;
    char aside[TALLY_PATH_MOST];
} rewinding;

/* A checkpoint is abandoned if the run has gone back to an earlier step since it was saved. */
static bool is_abandoned(const rewinding *r, const tally_manifest *m)
{
    for (size_t i = rewind_count(json_object_get(m->run, REWIND_KEY));
         i < rewind_count(r->record); i++)
        if (step_at(r->record, i) < m->step) return true;
    return false;
}

/* name: below the run folder.  A folder that is linked to another disk keeps it, renamed. */
static tally_status move_aside(const rewinding *r, const char *name)
{
    char from[TALLY_PATH_MOST], to[TALLY_PATH_MOST];
    const char *slash = strchr(name, '/');
    bool exists;

    TALLY_TRY(tally_path(from, "%s/%s", r->out, name));
    TALLY_TRY(tally_file_look(from, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(
        tally_path(to, "%s/%.*s", r->aside, slash ? (int)(slash - name) : 0, name));
    TALLY_TRY(tally_directory_make(to));
    TALLY_TRY(tally_path(to, "%s/%s", r->aside, name));
    if (rename(from, to) == 0) return TALLY_OK;
    if (errno == EXDEV || errno == ENOTEMPTY || errno == EEXIST)
        TALLY_TRY(tally_path(to, "%s.abandoned-%zu", from, rewind_count(r->record)));
    return tally_rename(from, to);
}

static tally_status move_later_probe(const void *context, const char *probes,
                                     const char *name)
{
    const rewinding *r = context;
    char path[TALLY_PATH_MOST];

    (void)probes;
    if (strtoull(strrchr(name, '-') + 1, NULL, 10) <= r->step) return TALLY_OK;
    TALLY_TRY(tally_path(path, "probes/%s", name));
    return move_aside(r, path);
}

static tally_status find_later(void *context, uint64_t step, tally_reading line)
{
    uint64_t *last = context;

    (void)line;
    if (step > *last) *last = step;
    return TALLY_OK;
}

static tally_status set_aside_records(const rewinding *r)
{
    char path[TALLY_PATH_MOST];
    uint64_t last = 0;

    TALLY_TRY(tally_metrics_visit_run(r->out, "", find_later, &last));
    if (last <= r->step) return TALLY_OK;
    TALLY_TRY(copy_once(r->out, r->aside, "metrics.jsonl"));
    TALLY_TRY(tally_path(path, "%s/probes", r->out));
    TALLY_TRY(tally_directory_visit(path, "*-*", move_later_probe, r));
    TALLY_TRY(move_aside(r, "verdict.json"));
    return tally_metrics_truncate(r->out, r->step);
}

/* is_later: by its name, which counts if its manifest is damaged.  *stays <- whether it does. */
static tally_status set_aside_checkpoint(const rewinding *r, const char *name,
                                         bool is_later, bool *stays)
{
    TALLY_SCOPED_MANIFEST m = {0};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", r->out, name));
    TALLY_TRY(find_manifest(&m, path));
    *stays = m.xxh3 ? !is_abandoned(r, &m) : !(r->is_new && is_later);
    if (*stays) return TALLY_OK;
    TALLY_TRY(set_aside_records(r));
    TALLY_TRY(copy_run_files(r->out, r->aside));
    /* A checkpoint that does not describe its run needs the run's manifest. */
    if (m.step && !m.run) TALLY_TRY(copy_once(r->out, r->aside, "manifest.json"));
    return move_aside(r, name);
}

/* *has_step <- whether the checkpoint of r->step, or a later one, remains. */
static tally_status set_aside(const rewinding *r, bool *has_step)
{
    char name[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count;
    bool stays = true;

    *has_step = false;
    if (r->is_new) TALLY_TRY(set_aside_records(r));
    TALLY_TRY(set_aside_checkpoint(r, "best", false, &stays));
    TALLY_TRY(tally_checkpoint_list(r->out, &steps, &count));
    for (size_t i = 0; i < count; i++) {
        TALLY_TRY(tally_checkpoint_path(name, "", steps[i], ""));
        TALLY_TRY(set_aside_checkpoint(r, name + 1, steps[i] >= r->step, &stays));
        *has_step |= stays && steps[i] >= r->step;
    }
    return TALLY_OK;
}

tally_status rewind_abandon_all(const char *out, uint64_t step)
{
    char name[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    rewinding r = {out};
    tally_status status = TALLY_OK;
    size_t count;

    TALLY_TRY(tally_path(r.aside, "%s/abandoned-%012" PRIu64, out, step));
    TALLY_TRY(copy_once(out, r.aside, "manifest.json"));
    TALLY_TRY(copy_once(out, r.aside, "metrics.jsonl"));
    TALLY_TRY(copy_run_files(out, r.aside));
    if (!location_has_foreign_best(out, &status)) TALLY_TRY(move_aside(&r, "best"));
    TALLY_TRY(tally_checkpoint_list(out, &steps, &count));
    while (count-- > 0) {
        TALLY_TRY(tally_checkpoint_path(name, "", steps[count], ""));
        TALLY_TRY(move_aside(&r, name + 1));
    }
    return status;
}

/* ---- adopting ---- */

static tally_status check_source(const rewinding *r, const char *path, bool *is_source)
{
    TALLY_SCOPED_MANIFEST m = {0};

    TALLY_TRY(find_manifest(&m, path));
    *is_source = m.xxh3 == strtoull(tally_json_text_at(r->record, "id"), NULL, 16);
    return TALLY_OK;
}

static tally_status adopt_best(const rewinding *r, const char *run)
{
    char from[TALLY_PATH_MOST], staged[TALLY_PATH_MOST], to[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};
    bool exists;

    TALLY_TRY(tally_path(from, "%s/best", run));
    TALLY_TRY(tally_path(staged, "%s/best.partial", r->out));
    TALLY_TRY(tally_path(to, "%s/best", r->out));
    TALLY_TRY(tally_file_look(to, &exists, NULL));
    TALLY_TRY(find_manifest(&m, from));
    if (exists || !m.xxh3 || m.step > r->step) return TALLY_OK;
    TALLY_TRY(tally_directory_link(from, staged));
    return tally_rename(staged, to);
}

static tally_status adopt_records(const rewinding *r, const char *run)
{
    TALLY_TRY(copy_once(run, r->out, "metrics.jsonl"));
    TALLY_TRY(tally_metrics_truncate(r->out, r->step));
    TALLY_TRY(copy_run_files(run, r->out));
    return adopt_best(r, run);
}

/* A host that lacks the checkpoint may get it from another, so that is no error here. */
static tally_status adopt(const rewinding *r)
{
    char buffer[TALLY_PATH_MOST], run[TALLY_PATH_MOST], partial[TALLY_PATH_MOST],
        path[TALLY_PATH_MOST];
    const char *source = buffer;
    tally_status status = TALLY_OK;
    bool is_source = false;

    TALLY_TRY(tally_path(buffer, "%s/best", r->out));
    TALLY_TRY(check_source(r, source, &is_source));
    if (!is_source) {
        source = tally_mirror_path(tally_json_text_at(r->record, "checkpoint"), buffer);
        TALLY_TRY(check_source(r, source, &is_source));
        if (!is_source) return TALLY_OK;
        if (location_find_run(source, run, path, &status) && !status)
            status = adopt_records(r, run);
        TALLY_TRY(status);
    }
    TALLY_TRY(tally_checkpoint_path(partial, r->out, r->step, ".partial"));
    TALLY_TRY(tally_directory_link(source, partial));
    TALLY_TRY(tally_path(path, "%s/score.json", partial));
    unlink(path);
    TALLY_TRY(tally_checkpoint_path(path, r->out, r->step, ""));
    TALLY_TRY(tally_rename(partial, path));
    TALLY_TRY(tally_path(path, "%s/checkpoints", r->out));
    return tally_directory_sync(path);
}

tally_status rewind_apply(const char *out, const json_t *record, bool is_new)
{
    rewinding r = {out, record, rewind_step(record), is_new};
    bool has_step;

    if (!rewind_count(record)) return TALLY_OK;
    TALLY_TRY(rewind_abandoned_path(r.aside, out, record));
    TALLY_TRY(set_aside(&r, &has_step));
    if (!has_step) TALLY_TRY(adopt(&r));
    tally_error_clear();
    return TALLY_OK;
}
