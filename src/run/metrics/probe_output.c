/* probe_output.c — writes a probe's results.
 *
 *     scalars    metrics.jsonl, as "probe/trace/error"
 *     tables     probes/spectrum-1200.csv */

#include "run/metrics/probe_output.h"

#include "base/file.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/lock.h"
#include "run/metrics/metrics.h"
#include "train/common/observer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAME_CAPACITY = 96 };

static void metric_name(const char *probe, const char *figure, char name[NAME_CAPACITY])
{
    snprintf(name, NAME_CAPACITY, "probe/%s/%s", probe, figure);
}

static void print_table(FILE *to, const tally_finding *f)
{
    size_t width = 0;

    while (width < TALLY_COLUMNS_MOST && f->columns[width]) {
        fprintf(to, "%s%s", width ? "," : "", f->columns[width]);
        width++;
    }
    for (size_t i = 0; i < f->rows * width; i++)
        fprintf(to, "%s%.9g", i % width ? "," : "\n", f->cells[i]);
    fputc('\n', to);
}

static tally_status write_table(const char *folder, const char *probe, uint64_t step,
                                const tally_finding *result)
{
    char path[TALLY_PATH_MOST], *text = NULL;
    size_t n = 0;

    if (!result->rows) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/probes", folder));
    TALLY_TRY(tally_directory_make(path));
    TALLY_TRY(tally_path(path, "%s/probes/%s-%" PRIu64 ".csv", folder, probe, step));
    FILE *to = open_memstream(&text, &n);
    if (to) print_table(to, result);
    bool bad = !to || ferror(to);
    if (to && fclose(to) != 0) bad = true;
    tally_status status = bad ? TALLY_FAIL(MEMORY, "no memory for %s", path)
                              : tally_file_replace(path, text, n);
    free(text);
    return status;
}

tally_status tally_probe_output_write(tally_run *run, const char *probe,
                                      const tally_finding *result)
{
    char name[NAME_CAPACITY];

    for (size_t k = 0; k < result->count; k++) {
        metric_name(probe, result->figures[k].name, name);
        TALLY_TRY(run->metric(run, name, result->figures[k].value));
    }
    if (run->comm->rank != 0 || !run->folder) return TALLY_OK;
    if (write_table(tally_folder_path(run->folder), probe, run->step, result)) {
        run_alarm(run, "the table of probe %s is not saved: %s", probe,
                  tally_error_sentence());
        tally_error_clear();
    }
    return TALLY_OK;
}

tally_status tally_probe_output_append(const char *folder, const char *probe,
                                       uint64_t step, const tally_finding *result)
{
    char path[TALLY_PATH_MOST], names[TALLY_FIGURES_MOST][NAME_CAPACITY];
    tally_reading readings[TALLY_FIGURES_MOST];
    TALLY_SCOPED_LOCK *lock = NULL;

    TALLY_TRY(tally_lock_take(&lock, folder, 0));
    for (size_t k = 0; k < result->count; k++) {
        metric_name(probe, result->figures[k].name, names[k]);
        readings[k] = (tally_reading){names[k], result->figures[k].value};
    }
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    TALLY_TRY(tally_metrics_add(path, step, readings, result->count));
    return write_table(folder, probe, step, result);
}
