/* meaning.c — whether an argument is a path, or a word that only equals the name of a file.
 *
 * A slash or a file's extension makes it a path.  Otherwise its option decides, and then the word:
 *
 *     --data wandb    a path        --report_to wandb    a word
 *     data            a path        --foo bar            unknown; named.c refuses to guess */

#include "cli/sync/contents/contents.h"

#include <ctype.h>
#include <string.h>

enum { MAX_NAME_BYTES = 80 };

/* These match names in lower case, with "_" before and after each word. */
static const char of_places[] =
    "*dir_ *dirs_ *directory_ *folder_ *folders_ *path_ *paths_ *file_ *files_ *_root_";
static const char of_words[] =
    "*_report_to_ *_log_with_ *_logger_ *_loggers_ *_logging_ *_tracker_ *_trackers_ *_tracking_ "
    "*_backend_ *_mode_ *_type_ *_kind_ *_format_ *_method_ *_strategy_ *_optimizer_ *_optim_ "
    "*_scheduler_ *_loss_ *_metric_ *_metrics_ *_device_ *_dtype_ *_precision_ *_level_ *_arch_ "
    "*_split_ *_stage_ *_phase_ *_task_ *_action_ *_column_ *_columns_ *_label_ *_tag_ *_tags_ "
    "*_group_ *_project_ *_project_name_ *_entity_ _name_ _run_name_ _exp*_name_ _job_name_ _experiment_ "
    "*_by_ *_parallel_ *_parallelism_ *_exclude_ *_exclude_pattern* *_ignore_ *_ignore_pattern* *_regex_";
static const char of_data[] =
    "*_data* *_corpus_ *_input* *_images_ *_train_ *_val_ *_valid* *_test_ *_shards_";
static const char of_other_files[] =
    "*_model* *_weights_ *_checkpoint* *_ckpt* *_resume_* *_pretrained_* *_init_* *_load_* "
    "*_tokenizer_ *_vocab* *_adapter_ *_config* *_cfg_ *_conf_ *_out_ *_output* *_save_* _o_ "
    "*_results_ *_runs_ *_cache_ *_plugin_";

/* Each of these tools writes to a folder of its own name. */
static const char trackers[] =
    "wandb tensorboard mlflow comet neptune aim clearml dvclive swanlab trackio";

static const char subcommands[] = "train test val valid*";

/* --dataDir and data.dir become _data_dir_. */
static const char *normalize(const char *text, char name[MAX_NAME_BYTES])
{
    size_t n = 0;

    name[n++] = '_';
    for (const char *c = text; *c && *c != '=' && n + 4 < MAX_NAME_BYTES; c++) {
        const bool is_separator = !isalnum((unsigned char)*c);
        const bool begins_word =
            c > text && isupper((unsigned char)*c) && islower((unsigned char)c[-1]);

        if ((is_separator || begins_word) && name[n - 1] != '_') name[n++] = '_';
        if (!is_separator) name[n++] = (char)tolower((unsigned char)*c);
    }
    memcpy(name + n, "_", 2);
    return name;
}

static sync_meaning meaning_of_name(const char *text)
{
    char name[MAX_NAME_BYTES];

    normalize(text, name);
    if (word_matches(name, of_words)) return MEANING_WORD;
    if (word_matches(name, of_data) && !word_matches(name, of_other_files))
        return MEANING_DATA;
    return word_matches(name, of_places) || word_matches(name, of_other_files)
               ? MEANING_PATH
               : MEANING_UNKNOWN;
}

/* The part of an option's name that tells what this value is.  In --config.KEY that is the key, and for
 * the name of a tracker the last word, as in --output_reporter. */
static const char *telling_part(const char *option, const char *value)
{
    const bool is_tracker = word_matches(value, trackers);
    const char *part = option + strspn(option, "-+");

    if (word_matches(part, "config.* cfg.*")) part = strchr(part, '.') + 1;
    for (const char *at = part; is_tracker && (at = strpbrk(at, "-_."));)
        part = ++at;
    return part;
}

static bool has_form_of_path(const char *text)
{
    return strchr(text, '/') || word_matches(text, ". ..") ||
           (word_matches(text, "*.*") && !disk_has_type(text, S_IFDIR));
}

/* A later value may also be an argument without an option. */
sync_meaning sync_meaning_of(const char *text, const char *option, bool is_first)
{
    const sync_meaning of_option = meaning_of_name(telling_part(option, text));

    if (is_first && of_option >= MEANING_PATH) return of_option;
    if (is_first && of_option == MEANING_WORD && strpbrk(text, "*?"))
        return MEANING_WORD;
    if (has_form_of_path(text)) return *option ? MEANING_PATH : MEANING_DATA;
    if ((is_first && of_option == MEANING_WORD) || word_matches(text, trackers))
        return MEANING_WORD;
    if (of_option >= MEANING_PATH) return of_option;
    if (word_matches(text, subcommands)) return MEANING_UNKNOWN;
    return meaning_of_name(text) >= (is_first ? MEANING_DATA : MEANING_PATH)
               ? MEANING_PATH
               : MEANING_UNKNOWN;
}
