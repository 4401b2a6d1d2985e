/* admm_layout.c — chooses how pdADMM's ranks divide layers and samples, and whether they quantize.
 *
 * A boundary between layers costs bytes per sample, and divided samples cost bytes per weight.  The
 * cost model compares the layouts that divide the layers.  The choice changes the rounding, so it assumes
 * fixed links and processors: no timing may change a run's bits. */

#include "plan/corrections/admm_layout.h"

#include "model/net.h"
#include "train/admm/admm.h"

#include <math.h>

static const double assumed_flops = 5e10; /* per second, of one core */

/* Returns 0 for an invalid model, which is reported when the run opens it. */
static size_t read_sizes(const admm_layout_job *job, admm_shape *shapes)
{
    const tally_source source = {.features = job->features, .classes = job->classes};
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};
    size_t count = 0;

    if (tally_net_build(&net, job->model, &source))
        tally_error_clear();
    else
        count = admm_read_sizes(net.layers, net.count, shapes);
    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    return count;
}

static bool can_quantize(const admm_options *o)
{
    return o->groups != 1 && (o->bits == 2 || o->bits == 4 || o->bits == 8);
}

static bool quantizes(const admm_layout_job *job, const admm_options *o, size_t layers)
{
    return job->hosts > 1 && admm_count_groups(o, job->ranks, layers) > 1 &&
           can_quantize(o);
}

static double iteration_seconds(const admm_layout_job *job, admm_options o,
                                admm_shape *shapes, size_t layers)
{
    const tally_comm unmeasured = {.size = job->ranks, .nodes = job->hosts};
    const cost_job cluster = {.network = tally_network_of(&unmeasured),
                              .samples = job->samples,
                              .flops = assumed_flops};
    step_cost cost;

    if (!admm_cost_of_layers(&o, &cluster, shapes, layers, &cost))
        return step_cost_seconds(&cost);
    tally_error_clear();
    return HUGE_VAL;
}

/* Returns 0 for as many groups as possible, which also suits a resume on other ranks.  It assumes the
 * default quantization, so that a given one changes nothing else. */
static uint64_t fastest_groups(const admm_layout_job *job, admm_options o,
                               admm_shape *shapes, size_t layers)
{
    o.quantize = ADMM_NONE;
    o.bits = ADMM_DEFAULT_BITS;
    if (quantizes(job, &o, layers)) o.quantize = ADMM_CHANGE;
    double best_seconds = iteration_seconds(job, o, shapes, layers);
    uint64_t best = 0;

    for (int groups = admm_count_groups(&o, job->ranks, layers) - 1; groups > 1;
         groups--) {
        if (job->ranks % groups) continue;
        o.groups = (uint64_t)groups;
        const double seconds = iteration_seconds(job, o, shapes, layers);

        if (seconds >= best_seconds) continue;
        best_seconds = seconds;
        best = o.groups;
    }
    return best;
}

static void choose_quantization(recipe *r, const char *reason)
{
    if (!recipe_is_open(r, "trainer.quantize")) return;
    recipe_choose(r, "trainer.quantize", "change", reason);
    recipe_set_count(r, "trainer.bits", ADMM_DEFAULT_BITS, "%s", reason);
}

/* Up to one rank per layer, the result does not depend on the ranks if they are on one host, or if the
 * run is reproducible.  `check` verifies descent only for unquantized steps on
 * all samples.  Speeds can only move the boundaries between layers. */
void admm_choose_layout(recipe *r, const admm_layout_job *job)
{
    admm_shape shapes[ADMM_LAYERS_MOST];
    admm_options o = *(const admm_options *)job->keys;

    if (o.check) return;
    if (job->ranks == 1 && !job->is_reproducible) return;
    const size_t layers = read_sizes(job, shapes);

    if (layers == 0) return;
    if (recipe_is_open(r, "trainer.bits")) o.bits = ADMM_DEFAULT_BITS;
    if ((size_t)job->ranks <= layers && (job->hosts <= 1 || job->is_reproducible)) {
        if (job->is_reproducible && can_quantize(&o))
            choose_quantization(r, "for the same result on one host and on several");
        return;
    }
    if (recipe_is_open(r, "trainer.groups") && !recipe_uses(r, "balance") &&
        !recipe_uses(r, "pipeline_shares"))
        o.groups = fastest_groups(job, o, shapes, layers);
    if (o.groups)
        recipe_set_count(r, "trainer.groups", (double)o.groups,
                         "fewer, larger groups are predicted to be faster");
    if (quantizes(job, &o, layers))
        choose_quantization(r, "the layers are on several hosts");
}

/* Each virtual rank counts as a host, so that their placement changes no bit. */
admm_layout_job plan_admm_job(const recipe *r)
{
    const plan_facts *f = r->facts;

    return (admm_layout_job){
        .keys = plan_choice(r, "trainer")->keys,
        .model = r->settings->resolved->model,
        .samples = (size_t)fmax(f->rows - f->held_out, 0),
        .features = (size_t)f->features,
        .classes = (size_t)f->classes,
        .ranks = f->ranks,
        .hosts = r->settings->resolved->ranks ? f->ranks : f->hosts,
        .is_reproducible = r->settings->resolved->reproducible,
    };
}

/* ---- alternatives ---- */

admm_alternatives admm_find_alternatives(const admm_layout_job *job)
{
    admm_shape shapes[ADMM_LAYERS_MOST];
    admm_options o = *(const admm_options *)job->keys;
    const size_t layers = job->ranks > 1 ? read_sizes(job, shapes) : 0;
    admm_alternatives found = {0};

    if (layers < 2 || admm_count_groups(&o, job->ranks, layers) == 1) return found;
    const double seconds = iteration_seconds(job, o, shapes, layers);

    found.can_quantize = o.quantize == ADMM_NONE && !o.check;
    o.groups = 1;
    o.quantize = ADMM_NONE;
    found.sample_speedup = seconds / iteration_seconds(job, o, shapes, layers);
    return found;
}
