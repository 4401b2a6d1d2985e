/* hvp.c — `tally hvp`: the product of the loss's Hessian with a vector from a file.
 *
 *     H v = d/de grad f(w + e v) at e = 0,   f = the mean loss of a split
 *
 * Pearlmutter, Fast Exact Multiplication by the Hessian, 1994.  The model is in evaluation
 * mode, so the samples are independent, and neither the number of ranks nor the batch size
 * changes the result beyond rounding.  The loss is that of `tally eval`, without --penalty and
 * --class-weights.  Unless the model is pretrained, v and H v include frozen parameters. */

#include "base/allocation.h"
#include "comm/comm.h"
#include "data/io/file_name.h"
#include "data/source.h"
#include "kernels/vector/dot.h"
#include "model/hessian.h"
#include "model/net.h"
#include "model/tuning/tuning.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/outputs.h"
#include "run/config/config.h"
#include "run/weights/import.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/json.h"
#include "tools/console/saved_run.h"
#include "tools/console/words.h"
#include "train/common/learner/batch_statistics.h"
#include "train/synchronous/report.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

typedef struct job {
    bool help, json;
    const char *weights, *vector, *output, *split_name;
    tally_split split;
} job;

/* One rank's part of a Hessian-vector product. */
typedef struct product {
    tally_real *v, *hv;
    tally_samples samples;
    double loss, count; /* of all ranks; count: samples or tokens */
} product;

/* ---- arguments ---- */

static bool inherits(const char *name)
{
    return cli_saved_inherits(name) && strcmp(name, "patience") != 0;
}

static tally_status check_arguments(job *j)
{
    if (!j->weights || !j->vector || !j->output)
        return TALLY_FAIL(
            OPTION, "tally hvp needs weights, a vector and an output, such as "
                    "tally hvp runs/a --vector v.safetensors --output hv.safetensors");
    if (!tally_name_ends_in(j->vector, ".safetensors"))
        return TALLY_FAIL(OPTION, "--vector %s is not a .safetensors file", j->vector);
    if (!tally_name_ends_in(j->output, ".safetensors"))
        return TALLY_FAIL(OPTION, "--output %s is not a .safetensors file", j->output);
    return cli_split_parse("tally hvp", j->split_name, &j->split);
}

static tally_status resolve(void *context, tally_run *run)
{
    job *j = context;
    const bool all_samples =
        tally_config_says(run, "data") && !tally_config_says(run, "validate");

    TALLY_TRY(check_arguments(j));
    json_auto_t *description = NULL;

    if (tally_description_find(&description, j->weights)) tally_error_clear();
    TALLY_TRY(outputs_check(j->output, description));
    TALLY_TRY(outputs_check_option(j->output, "start", j->weights));
    run->like = j->weights;
    TALLY_TRY(cli_saved_read(run, j->weights, true, inherits));
    if (all_samples && j->split == TALLY_TRAIN)
        TALLY_TRY(tally_run_set(run, "validate", "0"));
    TALLY_TRY(tally_config_resolve(run));
    return cli_saved_leave_trainer(run);
}

/* ---- the product ---- */

static tally_status read_vector(const job *j, const tally_objective *f, tally_real *v)
{
    tally_checkpoint what = {.layout = &f->layout, .w = v};
    char why[768] = "";

    if (!tally_description_is_embedded(j->vector))
        return TALLY_FAIL(FILE, "--vector %s: there is no such file", j->vector);
    TALLY_TRY(tally_weights_read(j->vector, f, &what, why, sizeof why));
    if (why[0]) cli_say(stderr, "tally: warning: ", why);
    if (tally_all_finite(v, f->layout.length)) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has values that are not finite", j->vector);
}

static tally_status open_product(const job *j, const tally_run *run, product *p,
                                 tally_arena *arena)
{
    const size_t n = run->net.layout.length;
    const int rank = run->comm->rank;

    if (!tally_net_of(&run->net))
        return TALLY_FAIL(OPTION,
                          "tally hvp needs a model of --task supervised, but %s "
                          "was trained on another objective",
                          j->weights);
    const size_t count = (size_t)tally_sampler_share(&run->sampler, j->split, rank);
    uint64_t *rows = tally_arena_allocate(arena, count + 1, sizeof *rows);

    p->v = tally_arena_allocate(arena, n, sizeof *p->v);
    p->hv = tally_arena_allocate(arena, n, sizeof *p->hv);
    TALLY_TRY(tally_arena_check(arena, "2 vectors of %zu weights", n));
    tally_sampler_rows(&run->sampler, j->split, rank, 0, count, rows);
    p->samples = (tally_samples){j->split, rows, count, .weight = 1};
    return rank == 0 ? read_vector(j, &run->net, p->v) : TALLY_OK;
}

/* The loss comes first, because it counts the tokens that weight each rank's part. */
static tally_status multiply(const job *j, tally_run *run, const tally_peers *all,
                             product *p)
{
    tally_objective *f = &run->net;
    tally_score score = {0};

    TALLY_TRY(comm_broadcast(run->comm, 0, p->v, f->layout.length * sizeof *p->v));
    TALLY_TRY(tally_agree(run->comm, f->ops->value(f, run->w, p->samples, &score)));
    double sums[] = {score.loss_sum, (double)score.count};
    TALLY_TRY(all->sum(all->context, sums, 2));
    if (sums[1] < 1)
        return tally_agree(run->comm,
                           TALLY_FAIL(OPTION,
                                      "there are no %s samples; choose another --split",
                                      j->split_name));
    p->count = sums[1];
    p->loss = sums[0] / p->count;
    if (p->samples.count)
        p->samples.weight = (double)score.count / p->count / (double)p->samples.count;
    TALLY_TRY(tally_agree(
        run->comm, tally_net_hessian_product_eval(f, run->w, p->samples, p->v, p->hv)));
    return all->add(all->context, p->hv, f->layout.length);
}

static tally_status report(const job *j, const tally_run *run, const product *p)
{
    const size_t n = run->net.layout.length;
    const tally_checkpoint what = {.layout = &run->net.layout, .w = p->hv};
    const double curvature = tally_dot(p->v, p->hv, n),
                 norm = sqrt(tally_dot(p->hv, p->hv, n));

    if (!tally_all_finite(p->hv, n))
        return TALLY_FAIL(DIVERGED, "the product is not finite; the loss is %g",
                          p->loss);
    TALLY_TRY(tally_weights_write_like(j->output, j->vector, &run->net, &what));
    if (!j->json) {
        printf("loss %.6g, |Hv| %.6g, v'Hv %.6g on %.0f %s samples or tokens\n",
               p->loss, norm, curvature, p->count, j->split_name);
        return TALLY_OK;
    }
    json_t *json =
        json_pack("{s:o, s:o, s:o, s:I, s:i}", "loss", cli_json_number(p->loss), "norm",
                  cli_json_number(norm), "curvature", cli_json_number(curvature),
                  "samples", (json_int_t)p->count, "ranks", run->comm->size);

    return json ? cli_json_print(json) : TALLY_FAIL(MEMORY, "no memory for JSON");
}

static void warn_of_freeze(const tally_run *run)
{
    const char *freeze = run->options->freeze;

    if (!freeze || strcmp(freeze, "none") == 0 || tally_tuned_net(&run->net)) return;
    cli_say(stderr, "tally: warning: ",
            "the product is that of all weights, including those that --freeze names");
}

static tally_status compute(const void *context, tally_run *run)
{
    const job *j = context;
    tally_comm *c = run->comm;
    TALLY_SCOPED_ARENA arena = {0};
    product p = {0};
    learner_peers peers;
    uint64_t step;

    if (c->rank == 0) warn_of_freeze(run);
    TALLY_TRY(tally_agree(c, open_product(j, run, &p, &arena)));
    TALLY_TRY(cli_saved_load(run, j->weights, &step));
    learner_peers_open(&peers, c);
    tally_status status = multiply(j, run, &peers.all, &p);
    learner_peers_close(&peers);
    TALLY_TRY(status);
    return tally_agree(c, c->rank == 0 ? report(j, run, &p) : TALLY_OK);
}

/* ---- the command ---- */

static void print_help(const cli_flag *flags)
{
    fputs(
        "tally hvp WEIGHTS --vector FILE --output FILE [--option value] ...\n\n"
        "  WEIGHTS                     a run folder, one checkpoint or a .safetensors\n"
        "                              file; one from PyTorch needs --model and --data\n",
        stdout);
    cli_help_flags(stdout, flags);
    fputs("\nOther options of tally train that apply:", stdout);
    cli_saved_print_options();
    fputs(".\n", stdout);
}

static tally_status run_hvp(cli_failure *failure, int count, char *const *words)
{
    job j = {.split_name = "train"};
    const cli_flag flags[] = {
        {"vector", &j.vector,     NULL,    "FILE",
         ".safetensors with a tensor for each parameter"                                },
        {"out",    &j.output,     NULL,    "FILE",
         ".safetensors for the product, with the vector's names and shapes"             },
        {"split",  &j.split_name, NULL,    "NAME", "train, validate or test (train)"    },
        {"json",   NULL,          &j.json, NULL,   "one line of JSON on standard output"},
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally hvp", flags, cli_saved_takes};
    const cli_saved_command command = {&grammar, &j.weights, &j.help, print_help,
                                       resolve,  compute,    &j};

    return cli_saved_run(&command, failure, count, words);
}

const cli_command cli_hvp = {"hvp", "multiply the Hessian of the loss by a vector",
                             run_hvp};
