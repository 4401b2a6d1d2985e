/* accounting.c — the time and the bytes of a job, as metrics. */

#include "run/accounting.h"

#include "base/allocation.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "run/checkpoint/checkpoint.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"

#include <math.h>
#include <stdio.h>

enum { NO_INDEX = -1 };

/* What each rank reports at the end. */
typedef struct rank_totals {
    uint64_t bytes_sent, sent_away;
    tally_spent spent;
} rank_totals;

job_counters job_counters_of(const tally_run *run)
{
    const comm_bytes b = run_usage_own_bytes(run);

    return (job_counters){.metrics = run->metrics,
                          .step = run->step,
                          .comm = run->comm,
                          .spent = &run->spent,
                          .workers = run->result.tale,
                          .sent = b.sent[COMM_GRADIENTS] + b.sent[COMM_STATISTICS],
                          .sent_away =
                              b.away[COMM_GRADIENTS] + b.away[COMM_STATISTICS]};
}

tally_status run_log(tally_run *run, const char *name, double value)
{
    if (!run->metrics) return TALLY_OK;
    if (run->folder) TALLY_TRY(tally_lock_confirm(run->folder->lock));
    return tally_metric(run->metrics, name, run->step, value);
}

/* The metric is NAME/INDEX, or NAME. */
static tally_status log_value(const job_counters *c, const char *name, int index,
                              double value)
{
    char indexed[80];

    if (!c->metrics) return TALLY_OK;
    if (index == NO_INDEX) return tally_metric(c->metrics, name, c->step, value);
    snprintf(indexed, sizeof indexed, "%s/%d", name, index);
    return tally_metric(c->metrics, indexed, c->step, value);
}

/* Leaves out what the trainer has not measured. */
static tally_status log_seconds(const job_counters *c, const tally_spent *spent,
                                int index)
{
    const struct {
        const char *name;
        double seconds;
    } parts[] = {
        {"gradient/seconds", spent->gradient},
        {"exchange/seconds", spent->exchange},
        {"encode/seconds",   spent->encode  },
        {"wait/seconds",     spent->wait    },
        {"wire/seconds",     spent->wire    },
        {"decode/seconds",   spent->decode  },
        {"apply/seconds",    spent->apply   },
    };

    if (!(spent->gradient + spent->exchange > 0)) return TALLY_OK;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (!isnan(parts[i].seconds))
            TALLY_TRY(log_value(c, parts[i].name, index, parts[i].seconds));
    return TALLY_OK;
}

/* A server has no phases of its own. */
static tally_spent mean_of_workers(const tally_tale *t)
{
    tally_spent mean = {0};

    for (size_t m = 0; m < t->count; m++) {
        mean.gradient += t->worker[m].computing / (double)t->count;
        mean.wait += t->worker[m].waiting / (double)t->count;
    }
    mean.exchange = mean.wait;
    mean.encode = mean.wire = mean.decode = mean.apply = (double)NAN;
    return mean;
}

tally_status job_counters_log(const job_counters *c)
{
    TALLY_TRY(log_value(c, "train/seconds", NO_INDEX, c->spent->steps));
    TALLY_TRY(log_value(c, "exchange/bytes_sent", NO_INDEX, (double)c->sent));
    const tally_spent spent = c->workers ? mean_of_workers(c->workers) : *c->spent;

    return log_seconds(c, &spent, NO_INDEX);
}

/* ---- the end of a job ---- */

static tally_status log_rank(const job_counters *c, int rank, const rank_totals *t)
{
    TALLY_TRY(log_value(c, "exchange/bytes_sent", rank, (double)t->bytes_sent));
    TALLY_TRY(log_value(c, "exchange/bytes_away", rank, (double)t->sent_away));
    return log_seconds(c, &t->spent, rank);
}

static tally_status log_ledger_entry(const job_counters *c, const char *link,
                                     int tensor, const tally_entry *entry)
{
    const struct {
        const char *name;
        uint64_t bytes;
    } columns[] = {
        {"logical",   entry->logical  },
        {"encoded",   entry->encoded  },
        {"predicted", entry->predicted},
        {"sent",      entry->counted  }
    };

    char name[64];

    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        snprintf(name, sizeof name, "ledger/%s/%s", link, columns[i].name);
        TALLY_TRY(log_value(c, name, tensor, (double)columns[i].bytes));
    }
    return TALLY_OK;
}

static tally_status log_ledger(const job_counters *c, const tally_ledger *l)
{
    for (size_t t = 0; t < l->count; t++) {
        TALLY_TRY(log_ledger_entry(c, "same_node", (int)t, &l->at[t][TALLY_NEAR]));
        TALLY_TRY(log_ledger_entry(c, "other_node", (int)t, &l->at[t][TALLY_AWAY]));
    }
    return TALLY_OK;
}

tally_status job_counters_log_ranks(const job_counters *c, uint64_t steps,
                                    tally_result *result)
{
    const int size = c->comm->size;
    const rank_totals mine = {c->sent, c->sent_away, *c->spent};
    TALLY_SCOPED rank_totals *all = NULL;
    uint64_t sums[2] = {c->sent, c->sent_away};

    TALLY_TRY(tally_all_reduce_once(c->comm, sums, 2, TALLY_INT64, TALLY_ADD));
    TALLY_TRY(tally_gather_to_root(c->comm, &mine, sizeof mine, &all));
    if (!steps) return TALLY_OK;
    for (int r = 0; all && r < size; r++)
        TALLY_TRY(log_rank(c, r, &all[r]));
    result->bytes_sent_per_step = (double)sums[0] / ((double)size * (double)steps);
    result->bytes_away_per_step = (double)sums[1] / ((double)size * (double)steps);
    return log_ledger(c, &result->ledger);
}

tally_status job_counters_log_server(const job_counters *c, const tally_tale *stats)
{
    if (!stats) return TALLY_OK;
    for (int i = 0; i < TALLY_STALENESS_MOST; i++)
        if (stats->staleness[i])
            TALLY_TRY(log_value(c, "server/staleness", i, (double)stats->staleness[i]));
    for (size_t m = 0; m < stats->count; m++) {
        const tally_worker_tale *w = &stats->worker[m];

        TALLY_TRY(log_value(c, "server/pushes", w->rank, (double)w->pushes));
        TALLY_TRY(log_value(c, "server/samples", w->rank, w->speed));
        TALLY_TRY(log_value(c, "gradient/seconds", w->rank, w->computing));
        TALLY_TRY(log_value(c, "exchange/seconds", w->rank, w->waiting));
    }
    return TALLY_OK;
}
