/* stages.c — the stages of a pipeline, as text and as JSON. */

#include "tools/console/split/stages.h"

#include "base/text.h"
#include "run/internals.h"
#include "train/other/pipeline/pipeline.h"

#include <xxhash.h>

size_t cli_stages_parameters(const tally_run *run)
{
    const pipeline *p = run_pipeline_of(run);

    return p ? p->model->length : run->net.layout.length;
}

static const char *layer_name(const pipeline *p, size_t i)
{
    return p->graphs->net.layers[i].name;
}

void cli_stages_print(FILE *to, const tally_run *run)
{
    const pipeline *p = run_pipeline_of(run);
    const tally_config *o = run->options;

    if (!p) return;
    fprintf(to, "pipeline of %zu stages, %d replica%s", p->schedule.stages, p->replicas,
            tally_text_plural((uint64_t)p->replicas));
    if (o->accumulate)
        fprintf(to, "; %llu micro-batch%s of %llu sample%s",
                (unsigned long long)o->accumulate, o->accumulate == 1 ? "" : "es",
                (unsigned long long)o->batch, tally_text_plural(o->batch));
    fputc('\n', to);
    for (size_t s = 0; s < p->schedule.stages; s++) {
        const net_stage *stage = &p->graphs->partition.stages[s];

        fprintf(to, "  stage %zu: %s to %s, %zu parameter%s\n", s,
                layer_name(p, stage->first), layer_name(p, stage->end - 1),
                stage->weights, tally_text_plural(stage->weights));
    }
}

void cli_stages_print_idle(FILE *to, const tally_run *run)
{
    const pipeline *p = run_pipeline_of(run);

    if (!p || !p->totals || !(run->spent.steps > 0)) return;
    fputs("idle time by stage:", to);
    for (size_t s = 0; s < p->schedule.stages; s++)
        fprintf(to, "%s %.0f %%", s ? "," : "",
                100 * p->totals[s].idle / run->spent.steps);
    fputc('\n', to);
}

json_t *cli_stages_json(const tally_run *run)
{
    const pipeline *p = run_pipeline_of(run);

    if (!p || !p->totals) return json_null();
    json_t *list = json_array();

    for (size_t s = 0; s < p->schedule.stages; s++) {
        const net_stage *stage = &p->graphs->partition.stages[s];
        const stage_totals *t = &p->totals[s];

        json_array_append_new(
            list, json_pack("{s:s, s:s, s:I, s:o, s:o, s:I}", "first_layer",
                            layer_name(p, stage->first), "last_layer",
                            layer_name(p, stage->end - 1), "parameters",
                            (json_int_t)stage->weights, "compute_seconds",
                            json_real(t->compute), "idle_seconds", json_real(t->idle),
                            "bytes_sent", (json_int_t)t->bytes_sent));
    }
    return list;
}

uint64_t cli_stages_hash(const tally_run *run, bool with_buffers)
{
    const pipeline *p = run_pipeline_of(run);
    uint64_t hash = 0;

    for (size_t s = 0; p && p->totals && s < p->schedule.stages; s++)
        hash = XXH3_64bits_withSeed(with_buffers ? &p->totals[s].model_hash
                                                 : &p->totals[s].weights_hash,
                                    sizeof hash, hash);
    return hash;
}
