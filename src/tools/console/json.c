/* json.c — one line on stdout for programs that start Tally.
 *
 * docs/reference/metrics.md lists the keys.  Every key is always there; a number
 * that is not known, or not finite, is null. */

#include "tools/console/json.h"

#include "parallel/exchange/exchange.h"
#include "run/auto/auto.h"
#include "run/config/config.h"
#include "run/evaluation.h"
#include "run/rows/sharded_table.h"
#include "run/setup/stages.h"
#include "run/training/score.h"
#include "tools/console/cost/usage.h"
#include "tools/console/split/stages.h"
#include "train/common/async_stats.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

json_t *cli_json_number(double x)
{
    return isfinite(x) ? json_real(x) : json_null();
}

static json_t *count(uint64_t n)
{
    return json_integer((json_int_t)n);
}

static json_t *hexadecimal(XXH64_hash_t hash)
{
    char hex[17];

    snprintf(hex, sizeof hex, "%016llx", (unsigned long long)hash);
    return json_string(hex);
}

/* The same weights have the same hash, whatever run they come from. */
static json_t *weights_hash(const tally_run *run)
{
    if (run->options->pipeline > 1) return hexadecimal(cli_stages_hash(run, false));
    if (run_has_sharded_table(run)) return hexadecimal(run_hash_of_shards(run));
    return hexadecimal(XXH3_64bits(run->w, run->net.layout.length * sizeof *run->w));
}

/* Of the weights followed by the buffers; NULL without memory. */
static json_t *model_hash(const tally_run *run)
{
    if (run->options->pipeline > 1) return hexadecimal(cli_stages_hash(run, true));
    if (run_has_sharded_table(run))
        return hexadecimal(XXH3_64bits_withSeed(run->net.buffers,
                                                run->net.kept.length * sizeof *run->w,
                                                run_hash_of_shards(run)));
    const tally_objective *f = &run->net;
    XXH3_state_t *state = XXH3_createState();

    if (!state) return NULL;
    XXH3_64bits_reset(state);
    XXH3_64bits_update(state, run->w, f->layout.length * sizeof *run->w);
    XXH3_64bits_update(state, f->buffers, f->kept.length * sizeof *f->buffers);
    XXH64_hash_t hash = XXH3_64bits_digest(state);
    XXH3_freeState(state);
    return hexadecimal(hash);
}

typedef struct member {
    const char *key; /* NULL ends a list */
    json_t *value;
} member;

/* Takes over the values.  Returns nonzero if there was no memory for one. */
static int put(json_t *json, const member *members)
{
    int bad = 0;

    for (const member *m = members; m->key; m++)
        bad |= json_object_set_new(json, m->key, m->value);
    return bad;
}

static int put_result(json_t *json, const tally_result *r)
{
    const double speed = r->seconds > 0 ? (double)r->samples / r->seconds : (double)NAN;
    const member members[] = {
        {"test_accuracy",                cli_json_number(r->test_accuracy)             },
        {"test_loss",                    cli_json_number(r->test_loss)                 },
        {"validate_accuracy",            cli_json_number(r->validate_accuracy)         },
        {"validate_loss",                cli_json_number(r->validate_loss)             },
        {"train_loss",                   cli_json_number(r->train_loss)                },
        {"seconds",                      cli_json_number(r->seconds)                   },
        {"steps",                        count(r->steps)                               },
        {"samples",                      count(r->samples)                             },
        {"step_ms_median",               cli_json_number(1000 * r->step_median_seconds)},
        {"samples_per_second",           cli_json_number(speed)                        },
        {"bytes_sent_per_rank_per_step", cli_json_number(r->bytes_sent_per_step)       },
        {"bytes_away_per_rank_per_step", cli_json_number(r->bytes_away_per_step)       },
        {"lost_values",                  count(r->lost_values)                         },
        {"overlap",                      cli_json_number(r->overlap)                   },
        {"start_ms",                     cli_json_number(1000 * r->start_seconds)      },
        {NULL,                           NULL                                          },
    };

    return put(json, members);
}

static int put_scores(json_t *json, const tally_run *run)
{
    const tally_result *r = &run->result;
    const double test_bits = tally_bits_per_byte(run, TALLY_TEST, r->test_loss),
                 validate_bits =
                     tally_bits_per_byte(run, TALLY_VALIDATE, r->validate_loss);
    const tally_regression test = tally_regression_of(run, TALLY_TEST, r->test_loss),
                           validate = tally_regression_of(run, TALLY_VALIDATE,
                                                          r->validate_loss);
    const double test_auc = run_auc(run, TALLY_TEST),
                 validate_auc = run_auc(run, TALLY_VALIDATE);
    const member members[] = {
        {"test_bits_per_byte",     cli_json_number(test_bits)    },
        {"validate_bits_per_byte", cli_json_number(validate_bits)},
        {"test_rmse",              cli_json_number(test.rmse)    },
        {"test_r2",                cli_json_number(test.r2)      },
        {"validate_rmse",          cli_json_number(validate.rmse)},
        {"validate_r2",            cli_json_number(validate.r2)  },
        {"test_auc",               cli_json_number(test_auc)     },
        {"validate_auc",           cli_json_number(validate_auc) },
        {NULL,                     NULL                          },
    };

    return put(json, members);
}

static json_t *list_staleness(const tally_tale *t)
{
    json_t *list = json_array();
    size_t most = TALLY_STALENESS_MOST;

    while (most > 0 && t->staleness[most - 1] == 0)
        most--;
    for (size_t i = 0; i < most; i++)
        json_array_append_new(list, count(t->staleness[i]));
    return list;
}

static json_t *list_workers(const tally_tale *t)
{
    json_t *list = json_array();

    for (size_t i = 0; i < t->count; i++) {
        const tally_worker_tale *w = &t->worker[i];
        json_t *one = json_pack(
            "{s:i, s:b, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o}", "rank", w->rank,
            "lost", (int)w->lost, "pushes", (json_int_t)w->pushes, "dropped",
            (json_int_t)w->dropped, "refused", (json_int_t)w->refused,
            "computing_seconds", cli_json_number(w->computing), "starved_seconds",
            cli_json_number(w->starved), "waiting_seconds", cli_json_number(w->waiting),
            "staleness_mean", cli_json_number(w->staleness / (double)w->pushes),
            "share", cli_json_number(tally_server_stats_share(t, w)));

        json_array_append_new(list, one);
    }
    return list;
}

/* All are null without servers. */
static int put_servers(json_t *json, const tally_tale *t)
{
    static const tally_tale none;
    const tally_tale *x = t ? t : &none;
    const member members[] = {
        {"updates",               count(t ? tally_server_stats_updates(t) : 0)         },
        {"pushes",                count(x->pushes)                                     },
        {"dropped",               count(x->dropped)                                    },
        {"refused",               count(x->refused)                                    },
        {"lost_workers",          count(x->lost)                                       },
        {"returned_workers",      count(x->returned)                                   },
        {"staleness_max",         count(x->staleness_most)                             },
        {"lead_max",              count(x->lead_most)                                  },
        {"bytes_pushed",          count(x->bytes_pushed)                               },
        {"bytes_replied",         count(x->bytes_replied)                              },
        {"staleness_mean",        cli_json_number(x->staleness_sum / (double)x->pushes)},
        {"staleness_mean_remote",
         json_real(t ? tally_server_stats_remote_staleness(t) : 0)                     },
        {"server_idle",           json_real(x->idle)                                   },
        {"staleness",             list_staleness(x)                                    },
        {"workers",               list_workers(x)                                      },
        {NULL,                    NULL                                                 },
    };
    const int bad = put(json, members);

    for (const member *m = members; !t && m->key; m++)
        json_object_set(json, m->key, json_null());
    return bad;
}

static json_t *entry(const tally_entry *e)
{
    return json_pack("{s:I, s:I, s:I, s:I}", "logical", (json_int_t)e->logical,
                     "encoded", (json_int_t)e->encoded, "predicted",
                     (json_int_t)e->predicted, "sent", (json_int_t)e->counted);
}

static json_t *both_links(const tally_entry each[TALLY_LINKS])
{
    return json_pack("{s:o, s:o}", "same_node", entry(&each[TALLY_NEAR]), "other_node",
                     entry(&each[TALLY_AWAY]));
}

/* Null without an exchange. */
static json_t *ledger(const tally_run *run)
{
    const tally_ledger *l = &run->result.ledger;
    const tally_entry sum[] = {tally_ledger_sum(l, TALLY_NEAR),
                               tally_ledger_sum(l, TALLY_AWAY)};

    if (!l->count) return json_null();
    const tally_layout *model = run_model_layout(run);
    json_t *tensors = json_object(), *stages = json_array();

    for (size_t t = 0; t < l->count; t++)
        if (t < model->count)
            json_object_set_new(tensors, model->tensors[t].name, both_links(l->at[t]));
        else
            json_array_append_new(stages, both_links(l->at[t]));
    return json_pack("{s:s, s:o, s:o, s:o}", "bytes_are",
                     tally_certainty_name(l->certainty), "all", both_links(sum),
                     "tensors", tensors, "stages", stages);
}

static int put_facts(json_t *json, const tally_run *run, const cli_facts *facts)
{
    const member members[] = {
        {"simulated",          json_boolean(facts->simulated)       },
        {"ranks",              json_integer(facts->ranks)           },
        {"hosts",              json_integer(facts->hosts)           },
        {"threads",            json_integer(facts->threads)         },
        {"peak_rss_mib",       cli_json_number(facts->peak_rss_mib) },
        {"parameters",         count(cli_stages_parameters(run))    },
        {"precision",          json_string(TALLY_REAL_DTYPE)        },
        {"final_weights_xxh3", weights_hash(run)                    },
        {"final_model_xxh3",   model_hash(run)                      },
        {"auto",               auto_choice_json(auto_choice_of(run))},
        {"options",            tally_config_json(run->options)      },
        {NULL,                 NULL                                 },
    };

    return put(json, members);
}

tally_status cli_json_result(const tally_run *run, const cli_facts *facts,
                             json_t **json)
{
    json_t *object = json_object();

    if (put_result(object, &run->result) || put_scores(object, run) ||
        json_object_set_new(object, "ledger", ledger(run)) ||
        json_object_set_new(object, "traffic", cli_usage_traffic_json(run)) ||
        json_object_set_new(object, "time", cli_usage_time_json(run)) ||
        json_object_set_new(object, "stages", cli_stages_json(run)) ||
        put_servers(object, run->result.tale) || put_facts(object, run, facts)) {
        json_decref(object);
        return TALLY_FAIL(MEMORY, "no memory for the result as JSON");
    }
    *json = object;
    return TALLY_OK;
}

/* In one piece: Open MPI 5 may move the start of an incomplete line to standard error. */
static bool write_line(char *text)
{
    size_t left = strlen(text) + 1;

    text[left - 1] = '\n';
    while (left > 0) {
        const ssize_t n = write(fileno(stdout), text, left);

        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return false;
        text += n;
        left -= (size_t)n;
    }
    return true;
}

tally_status cli_json_print(json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT | JSON_ENSURE_ASCII);
    const bool failed = !text || fflush(stdout) == EOF || !write_line(text);

    free(text);
    json_decref(json);
    if (failed)
        return TALLY_FAIL(FILE, "cannot write to standard output: %s", strerror(errno));
    return TALLY_OK;
}
