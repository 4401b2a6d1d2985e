/* inputs.c — the files that a command reads and writes.
 *
 *     tally train       the run file, and the paths among its resolved options
 *     other commands    arguments that are paths; for a run folder, also its model and data
 *     other programs    the program or its script's folder, and arguments that are paths */

#include "base/declaration.h"
#include "cli/sync/contents.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "run/checkpoint/description.h"
#include "run/config/names.h"
#include "run/config/precedence.h"
#include "run/recipe/recipe.h"
#include "run/setup/inheritance.h"
#include "run/weights/hub.h"
#include "tools/console/arguments.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Other options, such as the name of a column, may equal a file name by chance. */
static const char input_options[] =
    "batch_shares bpe dir file init labels path pretrained replay split start "
    "template templates test tokenizer train validation",
                  output_options[] = "record trace";

static bool has_type(const char *path, mode_t type)
{
    struct stat info;

    return stat(path, &info) == 0 && (info.st_mode & S_IFMT) == type;
}

static tally_status add_output(sync_inputs *in, const char *path)
{
    char real[TALLY_PATH_MOST];

    if (path_is_within(path, "/dev")) return TALLY_OK;
    TALLY_TRY(file_set_add_parents(&in->files, path, real));
    command_add(&in->outputs, "%s", real);
    return tally_arena_check(&in->outputs.memory, "the list of outputs");
}

/* With the refs of a Hub model, the other hosts find it by its name without a network. */
static tally_status add_input(sync_inputs *in, const char *path)
{
    char other[TALLY_PATH_MOST];

    if (realpath(path, other) && file_set_contains(&in->code, other))
        return file_set_add_parents(&in->files, path, other);
    TALLY_TRY(file_set_add(&in->files, path));
    if (!tally_hub_model_of(path, &(tally_hub_model){0})) return TALLY_OK;
    TALLY_TRY(tally_path(other, "%s/../../refs", path));
    return tally_file_exists(other) ? file_set_add(&in->files, other) : TALLY_OK;
}

static tally_status add_matches(sync_inputs *in, const char *pattern)
{
    __attribute__((cleanup(globfree))) glob_t matches = {0};

    if (tally_file_exists(pattern)) return add_input(in, pattern);
    if (glob(pattern, 0, NULL, &matches) != 0) return TALLY_OK;
    for (size_t i = 0; i < matches.gl_pathc; i++)
        TALLY_TRY(add_input(in, matches.gl_pathv[i]));
    return TALLY_OK;
}

/* Adds the paths in a text such as --data=x or csv:train=x,test=y. */
static tally_status add_mentioned(sync_inputs *in, const char *text)
{
    char path[TALLY_PATH_MOST];

    for (const char *at = text; at; at = strchr(at, '=')) {
        const bool is_value = *at == '=';

        at += is_value;
        const size_t n = is_value ? strcspn(at, ",") : strlen(at);

        if (n >= sizeof path || strspn(at, "/") == n) continue;
        TALLY_TRY(tally_path(path, "%.*s", (int)n, at));
        if (strcmp(path, "/tmp") != 0 &&
            (has_type(path, S_IFREG) || has_type(path, S_IFDIR)))
            TALLY_TRY(add_input(in, path));
    }
    return TALLY_OK;
}

/* ---- tally train ---- */

static tally_status read_training(sync_inputs *in)
{
    bool dry = false, help = false;
    const cli_flag flags[] = {
        {.name = "resume",   .text = &in->resume},
        {.name = "dry-run",  .set = &dry        },
        {.name = "json",     .set = NULL        },
        {.name = "quiet",    .set = NULL        },
        {.name = "help-all", .set = &help       },
        CLI_LAST_FLAGS(&help),
    };
    const cli_grammar grammar = {
        .command = "tally train", .flags = flags, .file = true};
    char here[TALLY_PATH_MOST];
    int count = 0;

    while (in->program[2 + count])
        count++;
    TALLY_TRY(cli_arguments_read(&grammar, count, in->program + 2, &in->run));
    if (help)
        return TALLY_FAIL(OPTION, "see tally train --help and tally launch --help");
    const setting *out =
        in->run.config ? tally_settings_winner(in->run.config, "out") : NULL;
    const char *folder = in->resume ? in->resume : out && !dry ? out->value : NULL;

    if (!folder) return TALLY_OK;
    TALLY_TRY(file_set_add_parents(&in->files, folder, in->folder));
    if (realpath(".", here) && path_is_within(here, in->folder))
        return TALLY_FAIL(
            OPTION,
            "with --sync the run folder %s cannot contain the working directory",
            folder);
    return TALLY_OK;
}

static bool is_resumed(const char *name)
{
    return !tally_config_field_is_of(name, "out comm trace global_batch");
}

static tally_status resolve(sync_inputs *in)
{
    json_auto_t *description = NULL;

    if (!in->resume) {
        TALLY_TRY(recipe_set_default(&in->run));
        return tally_config_resolve_inheriting(&in->run);
    }
    TALLY_TRY(tally_description_read(&description, in->resume));
    TALLY_TRY(tally_config_read(&in->run, in->resume, description, is_resumed));
    recipe_keep_stored(&in->run);
    return tally_config_resolve(&in->run);
}

static tally_status add_option(sync_inputs *in, const tally_option *o,
                               const char *value)
{
    char path[TALLY_PATH_MOST];

    if (o->range)
        return add_mentioned(in, value + strcspn(value, ":")); /* a player's model */
    if (tally_config_field_is_of(o->name, output_options)) return add_output(in, value);
    if (strcmp(o->name, "cache") == 0)
        return file_set_add_parents(&in->files, value, path);
    if (!tally_config_field_is_of(o->name, input_options)) return TALLY_OK;
    if (!tally_hub_model_of(value, &(tally_hub_model){0}))
        return add_matches(in, value);
    TALLY_TRY(tally_hub_find(value, path));
    return add_input(in, path);
}

static tally_status add_options(sync_inputs *in, const tally_about *about,
                                const void *options)
{
    for (const tally_option *o = about->options; o && o->name; o++) {
        const char *value = NULL;

        if (o->kind == TALLY_TEXT)
            memcpy(&value, (const char *)options + o->offset, sizeof value);
        if (value) TALLY_TRY(add_option(in, o, value));
    }
    return TALLY_OK;
}

static tally_status find_of_training(sync_inputs *in)
{
    TALLY_TRY(resolve(in));
    const settings *s = in->run.config;

    TALLY_TRY(add_options(in, &tally_config_about, in->run.options));
    for (size_t i = 0; i < s->selection.count; i++) {
        const tally_choice *c = &s->selection.at[i];

        if (c->member && c->keys) TALLY_TRY(add_options(in, c->member, c->keys));
    }
    for (char *const *word = in->program + 2; *word; word++)
        if (has_type(*word, S_IFREG) || has_type(*word, S_IFIFO))
            TALLY_TRY(add_input(in, *word));
    return TALLY_OK;
}

bool sync_inputs_need_jinja(sync_inputs *in)
{
    __attribute__((cleanup(tally_source_close))) tally_source source = {0};

    if (!in->trains ||
        !tally_spec_provides(&tally_source_family, in->run.options->data, "sequences"))
        return false;
    setenv("TALLY_PYTHON", "/dev/null", 1);
    return !tally_config_fit(&in->run) &&
           tally_source_open(&source, in->run.options->data) == TALLY_UNSUPPORTED;
}

/* ---- other commands and programs ---- */

static tally_status add_model_argument(sync_inputs *in, const char *previous,
                                       const char *word)
{
    json_auto_t *description = NULL;
    char path[TALLY_PATH_MOST];

    if (previous == in->program[1] ||
        tally_config_field_is_of(previous, "--model --adapter")) {
        TALLY_TRY(tally_hub_find(word, path));
        TALLY_TRY(add_mentioned(in, path));
    }
    if (!has_type(word, S_IFDIR) || tally_description_find(&description, word))
        return TALLY_OK;
    const json_t *options = json_object_get(description, "options");

    TALLY_TRY(add_mentioned(in, tally_json_text_at(options, "model")));
    return add_mentioned(in, tally_json_text_at(options, "data"));
}

/* A module of python -m may be in the working directory. */
static tally_status add_code(sync_inputs *in)
{
    char folder[TALLY_PATH_MOST] = ".";

    if (!in->is_python) {
        const bool of_system = path_is_within(*in->program, "/usr/bin") ||
                               path_is_within(*in->program, "/bin");

        return of_system ? TALLY_OK : file_set_add(&in->code, *in->program);
    }
    if (in->script) {
        TALLY_TRY(file_set_add_parents(&in->code, in->script, folder));
        memcpy(strrchr(folder, '/'), "/.", 3);
    }
    TALLY_TRY(file_set_add(&in->code, folder));
    return add_output(in, folder);
}

static tally_status read_program(sync_inputs *in)
{
    const char *slash = strrchr(*in->program, '/');

    in->is_python = strncmp(slash ? slash + 1 : *in->program, "python", 6) == 0;
    for (char *const *word = in->program + 1; *word; word++) {
        const char *value =
            **word == '-' && strchr(*word, '=') ? strchr(*word, '=') + 1 : *word;

        if (in->is_python && !in->script && tally_name_ends_in(*word, ".py")) {
            if (!has_type(*word, S_IFREG))
                return TALLY_FAIL(FILE, "there is no script %s", *word);
            in->script = *word;
        } else if ((*value == '/' && value[1]) || path_is_within(value, "..")) {
            TALLY_TRY(add_output(in, value));
        }
    }
    if (!in->is_tally) TALLY_TRY(add_code(in));
    return add_output(in, ".");
}

/* ---- any command ---- */

tally_status sync_inputs_open(sync_inputs *in, const char *tally, char *const *program)
{
    in->program = program;
    in->code.is_code = true;
    in->is_tally = strcmp(*program, tally) == 0;
    in->trains = in->is_tally && program[1] && strcmp(program[1], "train") == 0;
    return in->trains ? read_training(in) : read_program(in);
}

tally_status sync_inputs_find(sync_inputs *in)
{
    if (in->trains) return find_of_training(in);
    for (char *const *word = in->program + 1; *word; word++) {
        if (in->is_tally && word == in->program + 1) continue;
        TALLY_TRY(add_mentioned(in, *word));
        if (in->is_tally) TALLY_TRY(add_model_argument(in, word[-1], *word));
    }
    return TALLY_OK;
}

void sync_inputs_close(sync_inputs *in)
{
    file_set_close(&in->files);
    file_set_close(&in->code);
    command_close(&in->outputs);
    tally_config_close(&in->run);
}
