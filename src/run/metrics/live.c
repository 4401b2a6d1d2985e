/* live.c — the event file in which TensorBoard follows a running job.
 *
 * TensorBoard keeps an offset into each file and reads files in the order of their names.  A start
 * of the run therefore never changes an earlier file, and names its own after the time. */

#include "run/metrics/live.h"

#include "base/file.h"
#include "run/metrics/tensorboard.h"

#include <sys/stat.h>
#include <time.h>

static tensorboard_time now_at(uint64_t step)
{
    struct timespec now = {0};

    clock_gettime(CLOCK_REALTIME, &now);
    return (tensorboard_time){(double)now.tv_sec + 1e-9 * (double)now.tv_nsec, step};
}

static void write_records(FILE *file, tally_strbuf *records)
{
    if (!records->failed && !ferror(file)) fwrite(records->at, 1, records->n, file);
    tally_strbuf_close(records);
}

FILE *live_events_open(const char *folder, uint64_t step, bool *is_first)
{
    char events[TALLY_PATH_MOST], path[TALLY_PATH_MOST];
    tensorboard_time start = now_at(step + 1);
    tally_strbuf records = {0};

    *is_first = false;
    if (tally_path(events, "%s/tensorboard", folder) ||
        tally_path(path, "%s/events.out.tfevents.%lld.tally", events,
                   (long long)(1e6 * start.seconds))) {
        tally_error_clear();
        return NULL;
    }
    *is_first = mkdir(events, 0777) == 0;
    FILE *file = fopen(path, "wxe");

    if (!file) return NULL;
    if (*is_first || step == 0) start.step = 0;
    tensorboard_begin(&records, start);
    write_records(file, &records);
    return file;
}

void live_events_add(FILE *file, uint64_t step, const char *name, double value)
{
    tally_strbuf record = {0};

    if (!file) return;
    tensorboard_add_scalar(&record, now_at(step), name, value);
    write_records(file, &record);
}
