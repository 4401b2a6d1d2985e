/* methods.h — the rows of a prediction: the presets, and what the options select. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_METHODS_H
#define TALLY_TOOLS_BENCH_PREDICT_METHODS_H

#include "tally/run.h"

#include "plan/request/settings.h"

#include <jansson.h>

enum { BENCH_METHODS_MAX = 24 };

typedef struct bench_method {
    const char *name;
    const char *option, *value; /* that select a preset; NULL: the given method */
    settings *request;          /* owned; resolved */
    double work, serve;         /* as in cost_job */
    bool is_given;              /* by the options */
    bool is_strategy;     /* it has the name of one, and predicts what that runs */
    bool is_hierarchical; /* it needs several nodes of several ranks */
} bench_method;

typedef struct bench_methods {
    bench_method at[BENCH_METHODS_MAX];
    size_t count;
    const settings *request; /* borrowed */
    bool skips_search; /* no preset is a strategy that searches; set before opening */
} bench_methods;

/* options: of a run; borrowed.  request: that they come from.  *m has no rows yet, and must be closed
 * after a failure too.  Returns TALLY_OPTION if they conflict or have no cost model. */
tally_status bench_methods_open(bench_methods *m, const json_t *options,
                                const settings *request);
void bench_methods_close(bench_methods *m);

/* Gives empty settings those of a row.  The caller closes its options. */
tally_status bench_method_request(const bench_methods *m, const bench_method *row,
                                  settings *request);

/* NULL if the options select none. */
const bench_method *bench_methods_given(const bench_methods *m);

/* The first preset, which is all-reduce. */
static inline const bench_method *bench_methods_plain(const bench_methods *m)
{
    return m->at + m->at[0].is_given;
}

/* Whether all rows share this option of a run. */
bool bench_methods_share(const char *name);

#endif
