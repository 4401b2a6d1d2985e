/* metrics.c — numbers of a run over its steps, one JSON object a line.
 *
 * Lines are appended and flushed in groups, and synced before each checkpoint: a kill loses none
 * that were flushed, a power cut only those after the checkpoint.  On resume the file is cut back to the
 * step of the checkpoint, so that a step stands in it once.  Lines that are damaged, or
 * that another program wrote, stay.
 *
 * The file is read back as the one that is open, not by its name: another may stand
 * there by now. */

#include "run/metrics/metrics.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/status.h"
#include "base/strbuf.h"
#include "base/system/space.h"
#include "base/text.h"
#include "run/metrics/live.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FLUSH_BYTES = 4096, MAX_UNWRITTEN_BYTES = 64 << 20 };

struct tally_metrics {
    int file; /* owned */
    tally_strbuf unwritten;
    int write_error, sync_error; /* errno of the last flush, and of any sync; or 0 */
    FILE *events;                /* owned; for TensorBoard, or NULL */
    char path[TALLY_PATH_MOST];
};

/* The text of a file, and the line at which reading stands. */
typedef struct reader {
    char *text; /* owned */
    size_t n;
    char *line;
    size_t length;    /* with its newline */
    json_t *json;     /* owned */
    uint64_t step;    /* 0 if the line is none of ours */
    const char *name; /* NULL, likewise */
    bool is_torn;     /* it is the rest of a line that began in a hole */
} reader;

static void close_reader(reader *r)
{
    json_decref(r->json);
    free(r->text);
}

#define SCOPED_READER __attribute__((cleanup(close_reader))) reader

/* Goes to the next whole line.  What a kill tore has no end, and is none.  A power cut or a failed
 * write on NFS leaves a hole of zeros, which is skipped. */
static bool next_line(reader *r)
{
    r->line = r->line ? r->line + r->length : r->text;
    const char *end = memchr(r->line, '\n', r->n - (size_t)(r->line - r->text));

    if (!end) return false;
    char *hole = memrchr(r->line, '\0', (size_t)(end - r->line));

    if (hole) r->line = hole + 1;
    r->length = (size_t)(end - r->line) + 1;
    json_decref(r->json);
    r->json = json_loadb(r->line, r->length, 0, NULL);
    const json_t *step = json_object_get(r->json, "step");
    const bool is_ours = json_is_integer(step) && json_integer_value(step) >= 0;

    r->step = is_ours ? (uint64_t)json_integer_value(step) : 0;
    r->name = is_ours ? json_string_value(json_object_get(r->json, "name")) : NULL;
    r->is_torn = hole && !is_ours;
    return true;
}

static bool is_named(const reader *r, const char *name)
{
    return r->name && strcmp(r->name, name) == 0;
}

/* Moves the lines to keep to the front of the text. */
static tally_status cut_back(const char *path, uint64_t step)
{
    SCOPED_READER r = {0};
    size_t kept = 0;
    bool there;

    TALLY_TRY(tally_file_look(path, &there, NULL));
    if (!there) return tally_file_replace(path, "", 0);
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &r.text, &r.n));
    while (next_line(&r)) {
        if (r.step > step || r.is_torn) continue;
        memmove(r.text + kept, r.line, r.length);
        kept += r.length;
    }
    return kept < r.n ? tally_file_replace(path, r.text, kept) : TALLY_OK;
}

static tally_status open_file(tally_metrics *m, const char *path)
{
    TALLY_TRY(tally_path(m->path, "%s", path));
    const int file = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);

    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (m->file >= 0) close(m->file);
    m->file = file;
    m->sync_error = 0;
    return TALLY_OK;
}

tally_status tally_metrics_open(tally_metrics **metrics, const char *path,
                                uint64_t step)
{
    *metrics = NULL;
    TALLY_TRY(cut_back(path, step));
    tally_metrics *m = calloc(1, sizeof *m);
    if (!m) return TALLY_FAIL(MEMORY, "no memory for the metrics %s", path);
    m->file = -1;
    const tally_status status = open_file(m, path);

    if (status)
        free(m);
    else
        *metrics = m;
    return status;
}

const char *tally_metric_index(const char *name, uint64_t *index)
{
    const char *slash = strrchr(name, '/');

    return slash && tally_text_count(slash + 1, index) ? slash : NULL;
}

static tally_status add_event(void *events, uint64_t step, tally_reading r)
{
    uint64_t index;

    if (!tally_metric_index(r.name, &index))
        live_events_add(events, step, r.name, r.value);
    return TALLY_OK;
}

tally_status tally_metrics_open_events(tally_metrics *metrics, const char *folder,
                                       uint64_t step)
{
    bool is_first;

    if (!metrics) return TALLY_OK;
    if (metrics->events) fclose(metrics->events);
    metrics->events = live_events_open(folder, step, &is_first);
    if (is_first)
        TALLY_TRY(tally_metrics_visit_run(folder, "", add_event, metrics->events));
    tally_metrics_flush(metrics);
    return TALLY_OK;
}

static int append(const char *bytes, size_t n, void *to)
{
    tally_strbuf_add(to, bytes, n);
    return 0;
}

static void print(tally_strbuf *to, uint64_t step, tally_reading r)
{
    const char *text = isnan(r.value) ? "nan" : r.value > 0 ? "inf" : "-inf";
    json_t *number = isfinite(r.value) ? json_real(r.value) : json_string(text);
    json_t *line = json_pack("{s:I, s:s, s:o}", "step", (json_int_t)step, "name",
                             r.name, "value", number);

    if (json_dump_callback(line, append, to, JSON_COMPACT | JSON_REAL_PRECISION(17)))
        to->failed = true;
    tally_strbuf_add_text(to, "\n");
    json_decref(line);
}

tally_status tally_metric(tally_metrics *metrics, const char *name, uint64_t step,
                          double value)
{
    const tally_reading reading = {name, value};

    if (!metrics) return TALLY_OK;
    print(&metrics->unwritten, step, reading);
    TALLY_TRY(tally_strbuf_status(&metrics->unwritten));
    if (metrics->unwritten.n > MAX_UNWRITTEN_BYTES)
        TALLY_TRY(tally_metrics_check(metrics));
    if (metrics->unwritten.n >= FLUSH_BYTES && !metrics->write_error)
        tally_metrics_flush(metrics);
    return add_event(metrics->events, step, reading);
}

void tally_metrics_flush(tally_metrics *metrics)
{
    if (!metrics) return;
    tally_strbuf *b = &metrics->unwritten;

    metrics->write_error = 0;
    while (b->n && !metrics->write_error) {
        const ssize_t done = write(metrics->file, b->at, b->n);

        if (done > 0) {
            b->n -= (size_t)done;
            memmove(b->at, (char *)b->at + done, b->n + 1);
        } else if (done == 0 || errno != EINTR) {
            metrics->write_error = done ? errno : EIO;
        }
    }
    if (metrics->events) fflush(metrics->events);
}

/* The system reports lost pages only once, so a later sync that succeeds proves nothing. */
void tally_metrics_sync(tally_metrics *metrics)
{
    tally_metrics_flush(metrics);
    if (metrics && fsync(metrics->file) != 0 && errno != EINVAL)
        metrics->sync_error = errno;
}

static tally_status flush_checked(tally_metrics *m)
{
    tally_metrics_flush(m);
    if (!m->write_error && !m->sync_error) return TALLY_OK;
    return TALLY_FAIL_ERRNO(m->write_error ? m->write_error : m->sync_error,
                            "cannot write %s", m->path);
}

tally_status tally_metrics_check(tally_metrics *metrics)
{
    tally_status status = metrics ? flush_checked(metrics) : TALLY_OK;

    for (int level = 0; status && !metrics->sync_error &&
                        tally_space_reclaim(status, metrics->path, &level);)
        status = flush_checked(metrics);
    return status;
}

/* All lines so far, wherever the file is by now, deleted or not. */
static tally_status read_back(tally_metrics *metrics, char **text, size_t *n)
{
    char path[64];

    tally_metrics_flush(metrics);
    snprintf(path, sizeof path, "/proc/self/fd/%d", metrics->file);
    if (!tally_file_read(path, SIZE_MAX / 2, text, n)) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot read %s: %.900s", metrics->path,
                      tally_error_sentence());
}

/* On NFS, a file that another client has deleted cannot be read. */
tally_status tally_metrics_move(tally_metrics *metrics, const char *path)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    if (read_back(metrics, &text, &n)) n = 0;
    TALLY_TRY(tally_file_replace(path, text, n));
    return open_file(metrics, path);
}

/* Written after a checkpoint, and only then; the first one since format 2. */
static bool tells_of_a_save(const reader *r)
{
    return is_named(r, "checkpoint/seconds") || is_named(r, "test/loss");
}

tally_status tally_metrics_saved(const char *path, uint64_t *step)
{
    SCOPED_READER r = {0};
    bool there;

    *step = 0;
    TALLY_TRY(tally_file_look(path, &there, NULL));
    if (!there) return TALLY_OK;
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &r.text, &r.n));
    while (next_line(&r))
        if (r.step > *step && tells_of_a_save(&r)) *step = r.step;
    return TALLY_OK;
}

tally_status tally_metrics_hold(tally_metrics *metrics, const char *name, uint64_t step,
                                bool *hold)
{
    SCOPED_READER r = {0};

    *hold = false;
    if (!metrics) return TALLY_OK;
    TALLY_TRY(read_back(metrics, &r.text, &r.n));
    while (!*hold && next_line(&r))
        *hold = r.step == step && is_named(&r, name);
    return TALLY_OK;
}

tally_status tally_metrics_find(tally_metrics *metrics, const char *name, double *value)
{
    SCOPED_READER r = {0};

    *value = (double)NAN;
    if (!metrics) return TALLY_OK;
    TALLY_TRY(read_back(metrics, &r.text, &r.n));
    while (isnan(*value) && next_line(&r))
        if (is_named(&r, name) && json_is_number(json_object_get(r.json, "value")))
            *value = json_number_value(json_object_get(r.json, "value"));
    return TALLY_OK;
}

tally_status tally_metrics_visit_run(const char *folder, const char *prefix,
                                     tally_status (*visit)(void *context, uint64_t step,
                                                           tally_reading line),
                                     void *context)
{
    const size_t length = strlen(prefix);
    char path[TALLY_PATH_MOST];
    SCOPED_READER r = {0};
    bool exists;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &r.text, &r.n));
    while (next_line(&r)) {
        if (!r.name || strncmp(r.name, prefix, length) != 0) continue;
        const json_t *number = json_object_get(r.json, "value");
        const double value =
            json_is_number(number) ? json_number_value(number) : (double)NAN;

        TALLY_TRY(visit(context, r.step, (tally_reading){r.name + length, value}));
    }
    return TALLY_OK;
}

tally_status tally_metrics_truncate(const char *folder, uint64_t step)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    return cut_back(path, step);
}

static bool is_among(const reader *r, const tally_reading *readings, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (is_named(r, readings[i].name)) return true;
    return false;
}

tally_status tally_metrics_add(const char *path, uint64_t step,
                               const tally_reading *readings, size_t count)
{
    SCOPED_READER r = {0};
    TALLY_SCOPED_STRBUF merged = {0};
    size_t done = 0;

    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &r.text, &r.n));
    while (next_line(&r)) {
        for (; r.step > step && done < count; done++)
            print(&merged, step, readings[done]);
        if (r.step != step || !is_among(&r, readings, count))
            tally_strbuf_add(&merged, r.line, r.length);
    }
    for (; done < count; done++)
        print(&merged, step, readings[done]);
    TALLY_TRY(tally_strbuf_status(&merged));
    return tally_file_replace(path, merged.at, merged.n);
}

void tally_metrics_close(tally_metrics *metrics)
{
    if (!metrics) return;
    tally_metrics_flush(metrics);
    close(metrics->file);
    tally_strbuf_close(&metrics->unwritten);
    if (metrics->events) fclose(metrics->events);
    free(metrics);
}
