/* test_data.c — the data on which `tally eval` scores a run, and what was left out of it. */

#include "tools/console/eval/test_data.h"

#include "base/aliases.h"
#include "base/declaration.h"
#include "base/file.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/system/directory.h"
#include "base/text.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "run/setup/earlier_samples.h"
#include "tools/console/words.h"

#include <stdio.h>
#include <string.h>

/* path <- a text option of a source; "" if it is unset or the source lacks it. */
static tally_status get_path(const char *data, const char *key,
                             char path[TALLY_PATH_MOST])
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_source_family, data, &about, &options));
    const tally_option *o = tally_options_find(about, key);
    const char *value = NULL;

    if (o && o->kind == TALLY_TEXT)
        memcpy(&value, (char *)options + o->offset, sizeof value);
    snprintf(path, TALLY_PATH_MOST, "%s", value ? value : "");
    tally_options_close(about, options);
    return TALLY_OK;
}

/* The setting as it was typed; NULL if it was not. */
static const char *typed(const tally_run *run, const char *name)
{
    const setting *x = run->config ? tally_settings_winner(run->config, name) : NULL;

    return x && x->origin > TALLY_FROM_MANIFEST ? x->value : NULL;
}

bool cli_test_data_is_named(const tally_run *run)
{
    return typed(run, "data") || typed(run, "data.train") || typed(run, "data.file") ||
           typed(run, "data.dir") || typed(run, "data.test");
}

/* Another folder of images is the test set, unless a split or a fraction is asked for.  A
 * table of labels that the run names belongs to its training folder. */
static tally_status choose_test_folder(tally_run *run, bool has_split, char *test)
{
    const char *data = typed(run, "data");
    char dir[TALLY_PATH_MOST], labels[TALLY_PATH_MOST], trained[TALLY_PATH_MOST] = "";
    const settings *s = run->config;

    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (x->origin == TALLY_FROM_MANIFEST && strcmp(x->name, "data") == 0)
            TALLY_TRY(get_path(x->value, "dir", trained));
    TALLY_TRY(get_path(run->options->data, "dir", dir));
    TALLY_TRY(get_path(run->options->data, "labels", labels));
    if (tally_text_real(test, &(double){0})) {
        const bool is_other =
            (data || typed(run, "data.dir")) && !tally_is_same_file(dir, trained);

        *test = '\0';
        if (!is_other || has_split || typed(run, "data.test") ||
            (data && tally_spec_has_key(data, "test")))
            return TALLY_OK;
        snprintf(test, TALLY_PATH_MOST, "%s%.4000s",
                 tally_text_real(dir, &(double){0}) ? "./" : "", dir);
        TALLY_TRY(tally_run_set(run, "data.test", test));
    } else if (!typed(run, "data.test") && typed(run, "data.dir")) {
        memcpy(test, dir, sizeof dir);
        TALLY_TRY(tally_run_set(run, "data.test", test));
    }
    if (data || typed(run, "data.labels") || strcmp(labels, "names") == 0 ||
        strcmp(labels, "folders") == 0 || tally_is_same_file(test, trained))
        return TALLY_OK;
    return tally_run_set(run, "data.labels", "auto");
}

/* Changes an option such as data.encoding, unless the source lacks it.  "" stands for the default. */
static tally_status set_encoding(tally_run *run, const char *option, const char *name)
{
    char present[TALLY_PATH_MOST] = "";

    TALLY_TRY(get_path(run->options->data, strchr(option, '.') + 1, present));
    if (strcmp(present, name) == 0) return TALLY_OK;
    TALLY_TRY(tally_run_set(run, option, *name ? name : "UTF-8"));
    return tally_config_resolve(run);
}

/* The stored encoding of an input does not hold for a file that is named in its place. */
static tally_status reset_encoding(tally_run *run, const char *path, const char *option)
{
    return typed(run, path) && !typed(run, option) ? set_encoding(run, option, "")
                                                   : TALLY_OK;
}

/* The test file replaces the training file, so --data.encoding may name its encoding too. */
static tally_status share_test_encoding(tally_run *run, bool replaces_validation)
{
    const bool is_shared =
        typed(run, "data.encoding") && !typed(run, "data.test_encoding");
    char name[TALLY_PATH_MOST] = "";

    TALLY_TRY(reset_encoding(run, "data.test", "data.test_encoding"));
    TALLY_TRY(
        get_path(run->options->data, is_shared ? "encoding" : "test_encoding", name));
    TALLY_TRY(set_encoding(run, "data.encoding", name));
    TALLY_TRY(set_encoding(run, "data.test_encoding", name));
    return replaces_validation ? set_encoding(run, "data.validation_encoding", name)
                               : TALLY_OK;
}

tally_status cli_test_data_isolate(tally_run *run, bool has_split)
{
    const tally_about *source =
        tally_spec_member(&tally_source_family, run->options->data);
    char test[TALLY_PATH_MOST] = "";

    if (!source) return TALLY_OK;
    const bool has_folders = tally_options_find(source, "dir") != NULL;
    const char *training = has_folders                          ? "data.dir"
                           : tally_options_find(source, "file") ? "data.file"
                                                                : "data.train";

    TALLY_TRY(reset_encoding(run, "data.validation", "data.validation_encoding"));
    TALLY_TRY(reset_encoding(run, "data.edges", "data.edges_encoding"));
    TALLY_TRY(get_path(run->options->data, "test", test));
    if (*test && has_folders) TALLY_TRY(choose_test_folder(run, has_split, test));
    if (!*test) return reset_encoding(run, training, "data.encoding");
    /* Stored labels are those of the stored test images. */
    if (tally_options_find(source, "test_labels") && typed(run, "data.test") &&
        !typed(run, "data.test_labels") && !typed(run, "data"))
        TALLY_TRY(tally_run_set(run, "data.test_labels", "none"));
    TALLY_TRY(tally_run_set(run, training, test));
    char validation[TALLY_PATH_MOST] = "";

    TALLY_TRY(get_path(run->options->data, "validation", validation));
    const bool lacks_validation = *validation && !tally_file_exists(validation);

    if (lacks_validation) TALLY_TRY(tally_run_set(run, "data.validation", test));
    if (tally_options_find(source, "test_encoding"))
        TALLY_TRY(share_test_encoding(run, lacks_validation));
    TALLY_TRY(tally_run_set(run, "validate", "0"));
    return tally_config_resolve(run);
}

void cli_test_data_report(const tally_run *run, tally_split split, bool is_other)
{
    const tally_source *s = &run->source;
    char prefix[TALLY_LABEL_MOST + 16], file[TALLY_PATH_MOST] = "",
                                        word[TALLY_ADVICE_MAX];

    if (run->comm->rank != 0 || !s->ops) return;
    snprintf(prefix, sizeof prefix, "tally: data %s: ",
             tally_member_label(&tally_source_family, s->ops->about.name));
    const char *note = s->note;

    for (char text[TALLY_NOTE_WARNING_MAX]; tally_note_take_warning(&note, text);)
        cli_say(stderr, "tally: warning: ", text);
    if (*note) cli_say(stderr, prefix, note);
    if (run_scores_training_data(run, split))
        cli_say(
            stderr, prefix,
            "this is a training score, since the model has been trained on many of these samples or on earlier versions of them");
    if (!is_other || split != TALLY_TEST || !(s->label_bytes[TALLY_TEST] > 0) ||
        get_path(run->options->data, "test", file) || *file ||
        get_path(run->options->data, "file", file) || !*file)
        return;
    tally_advice_word(word, file);
    snprintf(
        file, sizeof file,
        "only the last tenth of the text is evaluated; add --test-data %s for all of it",
        word);
    cli_say(stderr, prefix, file);
}
