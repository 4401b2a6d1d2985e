/* events.c — exports the metrics of a run as a TensorBoard event file.
 *
 * The wall time is the run's seconds of training, since metrics.jsonl holds no date: the
 * relative axis is right, and the absolute one begins in 1970. */

#include "tools/report/events.h"

#include "base/file.h"
#include "run/metrics/tensorboard.h"

#include <math.h>

static void add_events(tally_strbuf *file, const report_run *r)
{
    const report_column *clock = report_run_column(r, "train/seconds");
    tensorboard_time time = {0};
    double value;

    tensorboard_begin(file, time);
    for (size_t row = 0; row < r->rows; row++) {
        if (report_column_at(clock, row, &value) && isfinite(value))
            time.seconds = value;
        time.step = r->steps[row];
        for (size_t c = 0; c < r->column_count; c++)
            if (report_column_at(&r->columns[c], row, &value))
                tensorboard_add_scalar(file, time, r->columns[c].name, value);
    }
}

tally_status report_events_write(const report_run *r, const char *folder)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_STRBUF file = {0};

    TALLY_TRY(tally_directory_make(folder));
    TALLY_TRY(tally_path(path, "%s/events.out.tfevents.0.tally", folder));
    add_events(&file, r);
    if (file.failed) return TALLY_FAIL(MEMORY, "no memory for %s", path);
    return tally_file_replace(path, file.at, file.n);
}
