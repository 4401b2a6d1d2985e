/* mistakes.c — explains a misplaced or misspelled word before the launcher starts.
 *
 * Each launcher and each of its versions has other options, so an option is refused only after the
 * launcher itself has rejected it. */

#include "cli/launch/usage/mistakes.h"

#include "base/text.h"
#include "run/config/config.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { NAME_BYTES = 64, MESSAGE_BYTES = 1024 };

static const double answer_seconds = 30;

/* ---- options ---- */

static void read_name(const char *word, char *name)
{
    word += strspn(word, "-");
    snprintf(name, NAME_BYTES, "%.*s", (int)strcspn(word, "="), word);
}

/* nearest[NAME_BYTES] <- one of the names, which blanks separate, if the word may be a typo of it. */
static bool find_nearest(const char *word, const char *names, char *nearest)
{
    SCOPED_COMMAND all = {0};
    const char *best = NULL;

    command_add_split(&all, names);
    for (size_t i = 0; i < all.count; i++)
        if (strlen(all.words[i]) > 2) tally_text_nearer(word, all.words[i], &best);
    if (best) snprintf(nearest, NAME_BYTES, "%s", best);
    return best && strcmp(word, nearest) != 0;
}

static bool is_training_option(const char *name)
{
    const char *nearest = NULL;

    return word_matches(name, "resume json quiet plugin") ||
           tally_config_knows(name, &nearest);
}

/* --version stands for each value too, so that nothing starts. */
static bool launcher_rejects(const mpi_launcher *l, const char *word)
{
    SCOPED_COMMAND ask = {0};
    TALLY_SCOPED_STRBUF answer = {0};

    launcher_add_query(l, &ask);
    command_add(&ask, "%s", word);
    command_add_split(&ask, "--version --version --version");
    if (!command_capture(&ask, answer_seconds, &answer)) return false;
    tally_error_clear();
    return answer.n && word_matches(answer.at, "*unknown?option* *unrecognized?option* "
                                               "*unrecognized?argument*");
}

static tally_status check_option(const launch_plan *p, const mpirun_option *o)
{
    const launch_request *r = p->request;
    const mpi_launcher *l = &p->launcher;
    const char *word = o->words[0];
    const int length = (int)strcspn(word, "=");
    char name[NAME_BYTES], nearest[NAME_BYTES];

    read_name(word, name);
    const bool is_of_train = is_training_option(name);
    const bool is_typo = !o->is_known && find_nearest(name, LAUNCH_OPTIONS, nearest);

    if (l->kind == LAUNCHER_OTHER || (o->is_known && !is_of_train)) return TALLY_OK;
    if (l->kind == LAUNCHER_NONE ? o->is_known || !(is_of_train || is_typo)
                                 : !launcher_rejects(l, word))
        return TALLY_OK;
    if (is_of_train)
        return TALLY_FAIL(
            OPTION, "%.*s is an option of the command, and goes after %s", length, word,
            r->is_tally && r->program.count > 1 ? r->program.words[1]
                                                : "train or your program");
    if (is_typo)
        return TALLY_FAIL(OPTION, "there is no option %.*s; did you mean --%s?", length,
                          word, nearest);
    return TALLY_FAIL(OPTION, "neither tally launch nor %s has the option %.*s; %s",
                      word_basename(l->command), length, word,
                      word_matches(name, "nproc* n[0-9]*")
                          ? "-n RANKS sets the number of ranks"
                          : "the program's options go after its name");
}

/* A value of train may be "-n", but never begins with two dashes. */
static tally_status check_training_words(const launch_request *r)
{
    char name[NAME_BYTES];

    for (size_t i = r->train_index + 1; r->train_index && i < r->program.count; i++) {
        const char *word = r->program.words[i], *before = r->program.words[i - 1];
        const bool may_be_value = before[0] == '-' && !strchr(before, '=');

        if (strcmp(word, ":") == 0) break; /* another program follows */
        if (word[0] != '-' || (word[1] != '-' && may_be_value)) continue;
        read_name(word, name);
        if (word_matches(name, "n np " LAUNCH_OPTIONS) &&
            !word_matches(name, "help dry-run") && !is_training_option(name))
            return TALLY_FAIL(
                OPTION, "%.*s is an option of tally launch, and goes before train",
                (int)strcspn(word, "="), word);
    }
    return TALLY_OK;
}

tally_status mistakes_check_options(const launch_plan *p)
{
    for (size_t i = 0; i < p->request->option_count; i++) {
        const tally_status status = check_option(p, &p->request->options[i]);

        if (!status) continue;
        if (p->launcher.kind != LAUNCHER_NONE) return status;
        /* It may be a launcher's option too, as --quiet is, and there is none to ask. */
        fprintf(stderr, "tally launch: WARNING: an option is ignored: %s\n",
                tally_error_sentence());
        tally_error_clear();
    }
    return check_training_words(p->request);
}

/* ---- the program ---- */

static bool lacks_interpreter(const char *path)
{
    FILE *file = fopen(path, "re");

    if (!file) return false;
    const bool lacks = fgetc(file) != '#' || fgetc(file) != '!';

    fclose(file);
    return lacks;
}

static bool explain_file(const char *name, char *message)
{
    if (program_is_executable(name) &&
        !(word_matches(name, "*.py") && lacks_interpreter(name)))
        return false;
    if (word_matches(name, "*.py *.ini"))
        snprintf(message, MESSAGE_BYTES, "%s is not a program; write: %s %s", name,
                 word_matches(name, "*.py") ? "python3" : "train", name);
    else
        snprintf(
            message, MESSAGE_BYTES,
            "%s is not executable: name its interpreter before it, or use chmod +x",
            name);
    return true;
}

static void explain_missing(const char *name, char *message)
{
    char nearest[NAME_BYTES];

    if (find_nearest(name, command_names, nearest))
        snprintf(message, MESSAGE_BYTES,
                 "there is no command or program %s; did you mean %s?", name, nearest);
    else if (!name[strspn(name, "0123456789")] || strcmp(name, "auto") == 0)
        snprintf(message, MESSAGE_BYTES, "there is no program %s; did you mean -n %s?",
                 name, name);
    else
        snprintf(message, MESSAGE_BYTES,
                 "there is no command or program %s on this host", name);
}

static tally_status check_command(const launch_request *r)
{
    const char *name = r->program.count > 1 ? r->program.words[1] : "help";
    char nearest[NAME_BYTES];

    if (!find_nearest(name, command_names, nearest)) return TALLY_OK;
    return TALLY_FAIL(OPTION, "there is no command %s; did you mean %s?", name,
                      nearest);
}

tally_status mistakes_check_program(const launch_plan *p)
{
    const launch_request *r = p->request;
    const char *name = r->program.words[0];
    char path[TALLY_PATH_MOST], message[MESSAGE_BYTES];

    if (r->is_tally) return check_command(r);
    if (!strchr(name, '/') && program_find(name, path)) return TALLY_OK;
    /* Launchers also look in their own folder, and in the working directory. */
    if (!tally_path(path, "%s/bin/%s", p->launcher.prefix, name) &&
        program_is_executable(path))
        return TALLY_OK;
    if (request_option(r, "*path wd *wdir chdir D prefix app configfile multi-prog "
                          "container*"))
        return TALLY_OK;
    struct stat file;
    const bool exists = stat(name, &file) == 0 && !S_ISDIR(file.st_mode);

    if (exists && !explain_file(name, message)) return TALLY_OK;
    if (!exists) explain_missing(name, message);
    /* An option may set PATH, and a site's mpirun may enter a container.  The hosts of an elastic job
     * may change. */
    if (p->has_remote || (r->elastic && p->hosts.source) || r->dry_run ||
        p->launcher.kind == LAUNCHER_OTHER || request_option(r, "x genv env export") ||
        (!exists && strchr(name, '/'))) {
        fprintf(stderr, "tally launch: WARNING: %s\n", message);
        return TALLY_OK;
    }
    return TALLY_FAIL(OPTION, "%s", message);
}
