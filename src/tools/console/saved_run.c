/* saved_run.c — opens a saved run for evaluation: its options, its ranks, its weights. */

#include "tools/console/saved_run.h"

#include "base/declaration.h"
#include "base/mirror.h"
#include "comm/comm.h"
#include "model/pretrained/hub/adapter_folder.h"
#include "model/pretrained/hub/hub.h"
#include "model/tuning/tuning.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/data/loading.h"
#include "run/setup/setup.h"
#include "run/weights/import.h"
#include "tools/console/words.h"

#include <stdio.h>
#include <string.h>

/* ---- options ---- */

static const char used[] =
    "comm data model loss batch seed threads patience validate adapter freeze base_hash";

bool cli_saved_takes(const char *name)
{
    return tally_config_field_is_of(name, used);
}

/* Where a run was trained does not bind its evaluation. */
bool cli_saved_inherits(const char *name)
{
    if (strcmp(name, "comm") == 0 || strcmp(name, "threads") == 0) return false;
    return cli_saved_takes(name) || strcmp(name, "trainer") == 0 ||
           strcmp(name, "task") == 0 || strcmp(name, "game") == 0;
}

void cli_saved_print_options(void)
{
    char names[sizeof used], label[TALLY_LABEL_MOST];

    for (char *rest = memcpy(names, used, sizeof used); rest;)
        printf(" --%s", tally_flag_label(strsep(&rest, " "), label));
}

tally_status cli_saved_read(tally_run *run, const char *path, bool optional,
                            bool (*inherits)(const char *name))
{
    json_auto_t *description = NULL;

    TALLY_TRY(optional && tally_description_is_embedded(path)
                  ? tally_description_find(&description, path)
                  : tally_description_read(&description, path));
    return description ? tally_config_read(run, path, description, inherits) : TALLY_OK;
}

tally_status cli_saved_leave_trainer(tally_run *run)
{
    const char *spec = run->options->trainer;
    const tally_about *about;
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(spec, ":"), spec);
    TALLY_TRY(tally_family_find(&tally_trainer_family, name, &about));
    const tally_trainer_ops *ops = (const void *)about;
    if (ops->objective && (!ops->roles || tally_provides(about, NULL, "players")))
        return TALLY_OK;
    if (tally_provides(about, NULL, "reinforcement_learning"))
        return TALLY_FAIL(OPTION,
                          "this is a reinforcement learning run and has no data set to "
                          "evaluate; use tally play RUN");
    TALLY_TRY(
        tally_run_set(run, "task", run->options->task)); /* the trainer may imply it */
    TALLY_TRY(tally_run_set(run, "trainer", "lockstep"));
    TALLY_TRY(tally_run_set(run, "pipeline", "1"));
    TALLY_TRY(tally_run_set(run, "pipeline_compression", "fp32"));
    return tally_config_resolve(run);
}

const char *const cli_split_names[] = {
    [TALLY_TRAIN] = "train", [TALLY_VALIDATE] = "validate", [TALLY_TEST] = "test"};

tally_status cli_split_parse(const char *command, const char *name, tally_split *split)
{
    for (int i = 0; i < 3; i++) {
        *split = (tally_split)i;
        if (strcmp(name, cli_split_names[i]) == 0) return TALLY_OK;
    }
    return TALLY_FAIL(OPTION, "%s: split=%s is not one of train|validate|test", command,
                      name);
}

/* ---- weights ---- */

/* All ranks use rank 0's checkpoint: the run may save a newer one meanwhile, and the
 * disks of two nodes may hold different ones. */
static tally_status load(tally_run *run, const tally_objective *f, tally_real *w,
                         const char *path, uint64_t *step)
{
    tally_checkpoint what = {.layout = &f->layout,
                             .w = w,
                             .kept = &run->net.kept,
                             .buffers = run->net.buffers};
    tally_comm *c = run->comm;
    tally_status status = TALLY_OK;
    char why[512] = "";

    if (c->rank == 0) status = tally_weights_read(path, f, &what, why, sizeof why);
    *step = what.step;
    if (!status && why[0]) cli_say(stderr, "tally: warning: ", why);
    TALLY_TRY(tally_agree(c, status));
    TALLY_TRY(comm_broadcast(c, 0, w, f->layout.length * sizeof *w));
    return comm_broadcast(c, 0, what.buffers, what.kept->length * sizeof *w);
}

/* Frozen tensors that are not in the files of a base model are in the checkpoint. */
tally_status cli_saved_load(tally_run *run, const char *path, uint64_t *step)
{
    const tally_net *net = tally_tuned_net(&run->net);
    tally_objective whole = {0};

    if (!net || !net->tuning->values) return load(run, &run->net, run->w, path, step);
    tally_status status = tally_agree(run->comm, run_open_unfrozen(run, &whole));

    if (!status) status = load(run, &whole, net->tuning->values, path, step);
    tally_objective_close(&whole);
    tally_tuning_copy_trained(net, run->w);
    return status;
}

/* ---- the command ---- */

typedef struct launch {
    const cli_saved_command *command;
    cli_failure *failure;
    tally_run given;              /* resolved, not opened */
    json_t *options;              /* its options; owned */
    char folder[TALLY_PATH_MOST]; /* what the first argument stands for */
    tally_status parsed; /* of reading the arguments; agreed on once there are ranks */
} launch;

/* The resolved options do not tell typed test data from the run's own, whose files are recorded. */
static tally_status repeat_if_typed(const launch *l, tally_run *run, const char *name)
{
    const setting *s = tally_settings_winner(l->given.config, name);

    if (!s || s->origin == TALLY_FROM_MANIFEST) return TALLY_OK;
    return tally_run_set(run, name, tally_mirror_original(s->value));
}

static tally_status open_and_work(const launch *l, tally_run *run, tally_comm *c)
{
    TALLY_TRY(cli_meet(c, l->parsed));
    TALLY_TRY(tally_config_take(run, l->options, NULL));
    TALLY_TRY(repeat_if_typed(l, run, "data.test"));
    TALLY_TRY(repeat_if_typed(l, run, "data.validation"));
    run->like = l->given.like;
    run_loading_report_to(cli_say_note);
    TALLY_TRY(tally_run_open(run, c));
    return l->command->work(l->command->job, run);
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const launch *l = context;
    tally_run run = {0};
    tally_status status = cli_failure_on_rank(l->failure, c, open_and_work(l, &run, c));

    tally_run_close(&run);
    return status;
}

/* A name on the Hub is its folder, and an adapter's folder its base model with that adapter. */
static tally_status find_model(launch *l)
{
    char path[TALLY_PATH_MOST];

    if (!*l->command->path) return TALLY_OK;
    TALLY_TRY(tally_hub_find(*l->command->path, path));
    *l->command->path = l->folder;
    if (!tally_is_adapter_folder(path) || tally_config_says(&l->given, "adapter"))
        return tally_path(l->folder, "%s", path);
    TALLY_TRY(tally_adapter_find_base(path, l->folder));
    return tally_run_set(&l->given, "adapter", path);
}

static tally_status resolve(launch *l)
{
    TALLY_TRY(find_model(l));
    TALLY_TRY(l->command->resolve(l->command->job, &l->given));
    TALLY_TRY(tally_config_check_data(l->given.config));
    l->options = tally_config_json(l->given.options);
    return l->options ? TALLY_OK : TALLY_FAIL(OPTION, "%s", tally_error_sentence());
}

tally_status cli_saved_run(const cli_saved_command *command, cli_failure *failure,
                           int count, char *const *words)
{
    const bool named = count > 0 && words[0][0] != '-';
    launch l = {command, failure};
    tally_status status = TALLY_OK;

    if (named) *command->path = words[0];
    TALLY_TRY(run_open_settings(&l.given));
    l.parsed = cli_arguments_read(command->grammar, count - named, words + named,
                                  l.given.config);
    if (*command->help) {
        command->print_help(command->grammar->flags);
    } else {
        if (!l.parsed) l.parsed = resolve(&l);
        status = tally_launch(l.parsed ? "auto" : l.given.options->comm, on_rank, &l);
    }
    json_decref(l.options);
    tally_config_close(&l.given);
    return status;
}
