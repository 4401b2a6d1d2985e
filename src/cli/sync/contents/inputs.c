/* inputs.c — the files that a command reads and writes.
 *
 *     train and tune    the run file, and the paths among its resolved options
 *     other commands    arguments that are paths; for a run folder, also its model and data
 *     other programs    the program or its Python project, and arguments that are paths */

#include "base/declaration.h"
#include "cli/sync/contents/contents.h"
#include "data/graph/graph.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "model/pretrained/hub/adapter_folder.h"
#include "model/pretrained/hub/hub.h"
#include "plan/plan.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"
#include "run/config/config.h"
#include "run/plan/request.h"
#include "run/resume/first_start.h"
#include "tools/console/arguments.h"
#include "tools/console/plugin/flag.h"
#include "tools/tune/tune.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Other options, such as the name of a column, may equal a file name by chance. */
static const char
    input_options[] =
        "batch_shares bpe dir edges file init labels path pretrained replay split start "
        "template templates test test_labels tokenizer train validation validation_labels",
    output_options[] = "record trace",
    sample_options[] =
        "dir edges file labels path split test test_labels train validation validation_labels";

/* A result may replace only what the job has started from. */
static tally_status add_output(sync_inputs *in, const char *path)
{
    char real[TALLY_PATH_MOST];

    if (path_is_device(path)) return TALLY_OK;
    TALLY_TRY(file_set_add_parents(&in->files, path, real));
    if (disk_has_type(real, S_IFREG) || disk_has_type(real, S_IFDIR))
        TALLY_TRY(file_set_add(&in->files, real, SCOPE_NAMED));
    command_add(&in->outputs, "%s", real);
    return tally_arena_check(&in->outputs.memory, "the list of outputs");
}

/* ---- train and tune ---- */

static int count_arguments(const sync_inputs *in)
{
    int count = 0;

    while (in->program[1] && in->program[2 + count])
        count++;
    return count;
}

static tally_status read_arguments(sync_inputs *in, const char *command,
                                   const cli_flag *flags)
{
    const cli_grammar grammar = {.command = command, .flags = flags, .file = true};

    return cli_arguments_read(&grammar, count_arguments(in), in->program + 2, &in->run);
}

static tally_status read_training(sync_inputs *in)
{
    const char *auto_resume = NULL;
    bool help = false;
    const cli_flag flags[] = {
        {.name = "resume",      .text = &in->resume },
        {.name = "auto-resume", .text = &auto_resume},
        {.name = "dry-run",     .set = &in->is_dry  },
        {.name = "json",        .set = NULL         },
        {.name = "quiet",       .set = NULL         },
        {.name = "link",        .value = "LINK"     },
        {.name = "help-all",    .set = &help        },
        CLI_PLUGIN_FLAG,
        CLI_LAST_FLAGS(&help),
    };

    TALLY_TRY(read_arguments(in, "tally train", flags));
    if (help)
        return TALLY_FAIL(OPTION, "see tally train --help and tally launch --help");
    TALLY_TRY(first_start_auto_resume(&in->run, auto_resume, true, &in->resume));
    const setting *out = tally_settings_winner(&in->run, "out");
    const char *folder = in->resume           ? in->point.folder
                         : out && !in->is_dry ? out->value
                                              : NULL;

    if (!folder) return TALLY_OK;
    in->may_start = first_start_is_allowed(&in->run, in->resume);
    if (in->resume)
        TALLY_TRY(resume_point_find(
            &in->point, in->may_start ? first_start_output(&in->run) : in->resume,
            &in->run, true));
    TALLY_TRY(location_check_folder(folder));
    TALLY_TRY(file_set_add_parents(&in->files, folder, in->folder));
    if (path_holds_working_directory(in->folder))
        return TALLY_FAIL(
            OPTION,
            "with --sync the run folder %s cannot contain the working directory",
            folder);
    return TALLY_OK;
}

static tally_status read_search(sync_inputs *in)
{
    const char *folder = NULL, *unused[3] = {0}, *varied[TALLY_RANGES_MOST + 2] = {0};
    bool help = false;
    const cli_flag flags[] = {
        {.name = "vary",     .text = varied,      .most = TALLY_RANGES_MOST + 1},
        {.name = "trials",   .text = &unused[0],  .most = 0                    },
        {.name = "search",   .text = &unused[1],  .most = 0                    },
        {.name = "together", .text = &unused[2],  .most = 0                    },
        {.name = "out",      .text = &folder,     .most = 0                    },
        {.name = "resume",   .text = &in->resume, .most = 0                    },
        {.name = "json",     .text = NULL,        .most = 0                    },
        {.name = "quiet",    .text = NULL,        .most = 0                    },
        CLI_PLUGIN_FLAG,
        CLI_LAST_FLAGS(&help),
    };

    TALLY_TRY(read_arguments(in, "tally tune", flags));
    in->tunes = !help;
    if (in->resume) folder = in->resume;
    for (const char **range = varied; *range; range++)
        TALLY_TRY(sync_add_mentioned(in, *range));
    return folder ? add_output(in, folder) : TALLY_OK;
}

static tally_status resolve_resumed_search(sync_inputs *in)
{
    json_auto_t *record = NULL;

    TALLY_TRY(tune_record_read(&record, in->resume));
    const json_t *varied = json_object_get(record, "vary");

    for (size_t i = 0; json_is_string(json_array_get(varied, i)); i++)
        TALLY_TRY(sync_add_mentioned(in, json_string_value(json_array_get(varied, i))));
    tally_settings_close(&in->run);

    TALLY_TRY(plugins_explain(
        tune_settings_read(&in->run, json_object_get(record, "settings")), record));
    return plan_resolve(&in->run);
}

static tally_status resolve(sync_inputs *in)
{
    json_auto_t *description = NULL;
    char real[TALLY_PATH_MOST];
    bool is_pending;

    if (in->may_start) TALLY_TRY(file_set_add_parents(&in->files, in->resume, real));
    if (in->may_start) TALLY_TRY(first_start_decide(&in->run, &in->resume));
    if (!in->resume) return request_prepare(&in->run);
    if (in->tunes) return resolve_resumed_search(in);
    TALLY_TRY(resume_point_read(&in->point, &description, &is_pending));
    /* The hosts need the links on the way to the checkpoint, and in a dry run its files. */
    if (is_pending) TALLY_TRY(sync_named_add(in, in->point.checkpoint, MEANING_PATH));
    if (!in->point.changes_folder && !in->may_start)
        TALLY_TRY(file_set_add_parents(&in->files, in->resume, real));
    TALLY_TRY(request_prepare_resumed(&in->run, in->resume, description));
    return resume_point_mark(&in->point, &in->run);
}

static tally_status add_option(sync_inputs *in, const tally_option *o,
                               const char *value)
{
    char path[TALLY_PATH_MOST];

    if (o->range)
        return sync_add_mentioned(in,
                                  value + strcspn(value, ":")); /* a player's model */
    if (tally_config_field_is_of(o->name, output_options)) return add_output(in, value);
    if (strcmp(o->name, "cache") == 0)
        return file_set_add_parents(&in->files, value, path);
    if (!tally_config_field_is_of(o->name, input_options)) return TALLY_OK;
    if (tally_path_is_ogb(value) && tally_ogb_find_splits(value, path))
        TALLY_TRY(sync_named_add(in, path, MEANING_PATH));
    if (!tally_hub_model_of(value, &(tally_hub_model){0}))
        return sync_add_matches(in, value, MEANING_DATA);
    TALLY_TRY(tally_hub_find(value, path));
    return sync_named_add(in, path, MEANING_PATH);
}

static tally_status add_private_option(sync_inputs *in, const tally_option *o,
                                       const char *value)
{
    if (!*value || word_matches(value, "none auto")) return TALLY_OK;
    if (strcmp(o->name, "cache") == 0)
        return file_set_add_parents(&in->files, value, in->private_cache);
    if (tally_config_field_is_of(o->name, sample_options))
        return sync_private_add(in, value);
    return add_option(in, o, value);
}

/* Only the hosts can tell the kind of their data, so the options resolve without it here. */
static tally_status take_data_settings(sync_inputs *in)
{
    settings *s = &in->run;
    size_t count = 0;

    for (const setting *x = s->at; x < s->at + s->count; x++) {
        const char *key = tally_setting_key(x, "data");

        if (tally_config_field_is_of(x->name, "data") &&
            x == tally_settings_winner(s, x->name))
            TALLY_TRY(add_private_option(
                in, &(tally_option){.name = key ? key : "train"}, x->value));
    }
    for (size_t i = 0; i < s->count; i++)
        if (!tally_config_field_is_of(s->at[i].name, "data")) s->at[count++] = s->at[i];
    s->count = count;
    return TALLY_OK;
}

static tally_status add_options(sync_inputs *in, const tally_about *about,
                                const void *options, bool is_private)
{
    for (const tally_option *o = about->options; o && o->name; o++) {
        const char *value = NULL;

        if (o->kind == TALLY_TEXT)
            memcpy(&value, (const char *)options + o->offset, sizeof value);
        if (value)
            TALLY_TRY(is_private ? add_private_option(in, o, value)
                                 : add_option(in, o, value));
    }
    return TALLY_OK;
}

static void mark_read_only(sync_inputs *in)
{
    EACH_ENTRY(e, &in->files.manifest)
    {
        e->is_read_only = !path_is_within(e->path, in->folder);
        for (size_t i = 0; i < in->outputs.count; i++)
            e->is_read_only &= !path_is_within(e->path, in->outputs.words[i]);
    }
}

/* Tells the value of an option from a run file. */
static bool is_value(const settings *s, char *const *word)
{
    if (*word[-1] != '-') return false;
    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (strcmp(x->typed ? x->typed : x->value, *word) == 0) return true;
    return false;
}

static tally_status find_of_training(sync_inputs *in)
{
    if (sync_private_is_elsewhere(in)) TALLY_TRY(take_data_settings(in));
    TALLY_TRY(resolve(in));
    const settings *s = &in->run;

    in->is_private = tally_selection_has(&s->selection, "private_files");
    TALLY_TRY(add_options(in, &tally_config_about, in->run.resolved, false));
    for (size_t i = 0; i < s->selection.count; i++) {
        const tally_choice *c = &s->selection.at[i];

        if (c->member && c->keys)
            TALLY_TRY(
                add_options(in, c->member, c->keys,
                            in->is_private && strcmp(c->option->name, "data") == 0));
    }
    for (char *const *word = in->program + 2; *word; word++)
        if ((disk_has_type(*word, S_IFREG) || disk_has_type(*word, S_IFIFO)) &&
            !is_value(s, word))
            TALLY_TRY(sync_named_add(in, *word, MEANING_PATH));
    if (tally_file_exists(in->folder))
        TALLY_TRY(file_set_add(&in->files, in->folder, SCOPE_OWN));
    if (in->is_private) TALLY_TRY(sync_private_withhold(in));
    mark_read_only(in);
    return TALLY_OK;
}

bool sync_inputs_need_jinja(sync_inputs *in)
{
    __attribute__((cleanup(tally_source_close))) tally_source source = {0};

    if (!in->trains ||
        !tally_spec_provides(&tally_source_family, in->run.resolved->data, "sequences"))
        return false;
    setenv("TALLY_PYTHON", "/dev/null", 1);
    return !tally_config_fit(&in->run) &&
           tally_source_open(&source, in->run.resolved->data) == TALLY_UNSUPPORTED;
}

/* ---- other commands and programs ---- */

static tally_status add_model_argument(sync_inputs *in, const char *previous,
                                       const char *word)
{
    json_auto_t *description = NULL;
    char path[TALLY_PATH_MOST], base[TALLY_PATH_MOST];

    if (word_matches(word, "--model=* --adapter=*")) {
        previous = "--model";
        word = strchr(word, '=') + 1;
    }
    if (sync_meaning_of(word, *previous == '-' ? previous : "", true) == MEANING_WORD)
        return TALLY_OK;
    if (previous == in->program[1] || tally_is_adapter_folder(word) ||
        tally_config_field_is_of(previous, "--model --adapter")) {
        TALLY_TRY(tally_hub_find(word, path));
        TALLY_TRY(sync_add_mentioned(in, path));
        if (tally_is_adapter_folder(path) && !tally_adapter_find_base(path, base))
            TALLY_TRY(sync_named_add(in, base, MEANING_PATH));
    }
    if (!disk_has_type(word, S_IFDIR) || tally_description_find(&description, word))
        return TALLY_OK;
    const json_t *options = json_object_get(description, "options");

    TALLY_TRY(sync_add_mentioned(in, tally_json_text_at(options, "model")));
    TALLY_TRY(sync_add_mentioned(in, tally_json_text_at(options, "adapter")));
    return sync_add_mentioned(in, tally_json_text_at(options, "data"));
}

static tally_status add_program(sync_inputs *in)
{
    if (in->is_tally) return TALLY_OK;
    if (!in->is_python)
        return word_matches(*in->program, "/usr/bin/* /bin/*")
                   ? TALLY_OK
                   : file_set_add(&in->files, *in->program, SCOPE_NAMED);
    for (char *const *word = in->program + 1; *word && !in->script; word++)
        if (tally_name_ends_in(*word, ".py") && !word_matches(*word, "--plugin=*") &&
            strcmp(word[-1], "--plugin") != 0)
            in->script = *word;
    if (in->script && !disk_has_type(in->script, S_IFREG))
        return TALLY_FAIL(FILE, "there is no script %s", in->script);
    return sync_project_add(in);
}

/* ---- any command ---- */

tally_status sync_inputs_open(sync_inputs *in, const char *tally, char *const *program)
{
    in->program = program;
    in->is_python = word_matches(word_basename(*program), "python*");
    in->is_tally = strcmp(*program, tally) == 0;
    in->trains = in->is_tally && program[1] && strcmp(program[1], "train") == 0;
    in->tunes = in->is_tally && program[1] && strcmp(program[1], "tune") == 0;
    return in->trains ? read_training(in) : TALLY_OK;
}

static tally_status add_plugins(sync_inputs *in)
{
    const plugin_file *p;

    TALLY_TRY(cli_plugins_load(count_arguments(in), in->program + 2));
    for (size_t i = 0; (p = plugins_at(i)); i++) {
        in->has_python_plugin |= p->is_python;
        TALLY_TRY(sync_named_add(in, p->path, MEANING_PATH));
        for (size_t k = 0; k < json_array_size(p->imports); k++)
            TALLY_TRY(sync_named_add(
                in, json_string_value(json_array_get(p->imports, k)), MEANING_PATH));
    }
    return TALLY_OK;
}

tally_status sync_inputs_find(sync_inputs *in)
{
    if (in->is_tally) TALLY_TRY(add_plugins(in));
    if (in->tunes) TALLY_TRY(read_search(in));
    if (in->trains || in->tunes) return find_of_training(in);
    TALLY_TRY(add_program(in));
    for (char *const *word = in->program + 1; *word; word++) {
        if (in->is_tally && word == in->program + 1) continue;
        TALLY_TRY(sync_add_argument(in, word));
        if (in->is_tally) TALLY_TRY(add_model_argument(in, word[-1], *word));
    }
    return TALLY_OK;
}

void sync_inputs_close(sync_inputs *in)
{
    file_set_close(&in->files);
    json_decref(in->named);
    command_close(&in->project);
    command_close(&in->outputs);
    command_close(&in->absent);
    command_close(&in->private_data);
    tally_settings_close(&in->run);
}
