/* tuning.c — what a run does about its base model, its adapter and its frozen tensors. */

#include "model/tuning/tuning.h"

#include "base/allocation.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "data/json.h"
#include "model/tuning/peft.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"
#include "run/config/config.h"
#include "run/rows/sharded_table.h"
#include "run/setup/setup.h"
#include "run/setup/transfer.h"
#include "run/setup/unfreeze.h"
#include "run/training/task.h"
#include "run/weights/base_model.h"
#include "run/weights/import.h"
#include "train/common/observer.h"

#include <stdlib.h>

tally_status run_record_base_model(tally_run *run)
{
    const tally_net *net = tally_net_of(&run->net);
    char hash[TALLY_BASE_HASH_MOST], spec[TALLY_SPEC_MOST];

    TALLY_TRY(tally_base_model_check(&run->net, run->options->base_hash, hash));
    if (hash[0]) TALLY_TRY(tally_settings_record(run->config, "base_hash", hash));
    if (!net || !net->tuning || !net->tuning->adapter) return TALLY_OK;
    TALLY_TRY(tally_spec_print(&net->tuning->adapter->about, net->tuning->options, spec,
                               sizeof spec));
    return tally_settings_record(run->config, "adapter", spec);
}

/* ---- initial weights ---- */

static tally_status read_stage(const tally_run *run, tally_checkpoint *stage, char *why,
                               size_t most)
{
    const tally_net *net = tally_tuned_net(&run->net);
    tally_config o = *run->options;
    SCOPED_OBJECTIVE whole = {0};

    if (net && net->tuning->in_memory) o.freeze = NULL; /* the file has all tensors */
    TALLY_TRY(run_task_describe(&o, &run->source, (net_split){0}, &whole));
    return tally_weights_read_stage(run->options->start, &whole, stage, why, most);
}

static tally_status read_weights(const tally_run *run, const tally_objective *f,
                                 const tally_layout *layout, tally_real *w)
{
    tally_checkpoint what = {
        .layout = layout, .w = w, .kept = &run->f->kept, .buffers = run->f->buffers};
    char why[512];
    bool is_read;

    TALLY_TRY(run_transfer_weights(run, layout, w, &is_read));
    if (is_read) return TALLY_OK;
    if (run->options->pipeline > 1 &&
        tally_description_is_embedded(run->options->start))
        TALLY_TRY(read_stage(run, &what, why, sizeof why));
    else
        TALLY_TRY(tally_weights_read(run->options->start, f, &what, why, sizeof why));
    if (why[0]) run_alarm(run, "the initial weights: %s", why);
    return TALLY_OK;
}

tally_status run_open_unfrozen(const tally_run *run, tally_objective *whole)
{
    const tally_config *o = run->options;
    const net_options plain = {.model = o->model,
                               .loss = "squared",
                               .precision = o->compute,
                               .source = run->net.source,
                               .batch = 1,
                               .is_inference = true};

    return tally_net_open_with(whole, &plain);
}

/* The file has all tensors, so it is read into the same model without freezing. */
static tally_status read_frozen_too(const tally_run *run, const tally_net *net)
{
    tally_objective whole;

    TALLY_TRY(run_open_unfrozen(run, &whole));
    tally_status status = read_weights(run, &whole, &whole.layout, net->tuning->values);

    tally_objective_close(&whole);
    tally_tuning_copy_trained(net, run->w);
    return status;
}

static tally_status read_frozen_stage(const tally_run *run, const tally_net *net)
{
    const tally_layout *whole = &net->tuning->whole;
    tally_layout held = {whole->length, 0, calloc(whole->count, sizeof *held.tensors)};

    if (!held.tensors)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", whole->count);
    for (size_t i = 0; i < whole->count; i++)
        if (whole->tensors[i].span.count > 0)
            held.tensors[held.count++] = whole->tensors[i];
    tally_status status = read_weights(run, &run->net, &held, net->tuning->values);

    tally_layout_close(&held);
    tally_tuning_copy_trained(net, run->w);
    return status;
}

/* The weights, but not the optimizer's state, must then fit on each rank. */
static tally_status read_into_shard(tally_run *run)
{
    tally_objective *net = &run->net;
    TALLY_SCOPED tally_real *w = tally_allocate(net->layout.length, sizeof *w);

    if (!w)
        return TALLY_FAIL(
            MEMORY,
            "no memory for the weights of %s; --resume reads only a rank's shard",
            run->options->start);
    TALLY_TRY(net->ops->init(net, run->options->seed, w));
    TALLY_TRY(read_weights(run, net, &net->layout, w));
    run_keep_shard(run, w);
    return TALLY_OK;
}

static bool has_checkpoint(const char *folder, tally_status *status)
{
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count = 0;

    if (location_is_checkpoint(folder, status)) return true;
    if (!*status) *status = tally_checkpoint_list(folder, &steps, &count);
    return count > 0;
}

static tally_status refuse_peft_folder(const char *dir)
{
    char config[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(config, "%s/adapter_config.json", dir));
    if (!tally_file_exists(config)) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "%s is a PEFT adapter; replace --init-from by --adapter lora:init=%s",
        dir, dir);
}

/* The folder that the earlier run started from is inherited, and needs no warning. */
static tally_status warn_of_unread_adapter(const tally_run *run, const char *peft)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, run->options->start));
    const char *adapter = tally_description_option(description, "adapter");
    const tally_substring folder = tally_spec_value(NULL, adapter, "init");

    if (!folder.at || !tally_substring_is(folder, peft))
        run_warn(run, "the adapter's weights come from --init-from, not from %s", peft);
    return TALLY_OK;
}

tally_status run_read_initial_weights(tally_run *run)
{
    const tally_net *net = tally_tuned_net(&run->net);
    const char *peft = net ? net->tuning->low_rank.init : NULL;
    tally_status looked = TALLY_OK;

    if (run->resume && (has_checkpoint(run->resume, &looked) || looked)) return looked;
    if (run->options->start) TALLY_TRY(refuse_peft_folder(run->options->start));
    if (run->options->start && peft) TALLY_TRY(warn_of_unread_adapter(run, peft));
    if (run->options->start && net && net->tuning->values)
        return run->options->pipeline > 1 ? read_frozen_stage(run, net)
                                          : read_frozen_too(run, net);
    if (run->options->start && run_has_sharded_table(run)) return read_into_shard(run);
    if (run->options->start) {
        const tally_status status =
            read_weights(run, &run->net, &run->f->layout, run->w);

        return status == TALLY_MISMATCH ? run_read_fewer_tensors(run) : status;
    }
    if (!peft || (run->like && !tally_pretrained_is_folder(run->like))) return TALLY_OK;
    return tally_peft_load(net, peft, run->w);
}
