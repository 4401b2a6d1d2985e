/* arguments.c — words of a command line and lines of a run file, as settings of a run.
 *
 *     tally train run.ini --rule adam --rule.beta2=0.99     rule = adam
 *                                                           rule.beta2 = 0.99
 *
 * One grammar in both places; the command line wins over the file wherever it stands.
 * In the file, comments start with '#' or ';', and there are no sections.  A line that
 * repeats the comment "# derived: NAME = VALUE (REASON)" above it sets nothing. */

#include "tools/console/arguments.h"

#include "base/aliases.h"
#include "base/file.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/status.h"
#include "base/text.h"
#include "data/io/decoder.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "run/checkpoint/rewind/outputs.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/run_file/file_value.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { FILE_BYTES_MAX = 1 << 20, FILE_SETTINGS_MAX = 1000 };

typedef struct reader {
    const char *path;
    int line;           /* the one read last, from 1 */
    int count;          /* of settings so far */
    char section[64];   /* of the last [NAME] line */
    char derived[1024]; /* the rest of such a comment in the last line, or "" */
    char deleted[256];  /* the deleted keys so far, each after ", " */
    bool is_refused;    /* for one of them */
    settings *request;
} reader;

/* Of a flag that is given again the last counts; samples may be changed in several ways,
 * and several things be measured, so that --augment and --probe add to themselves.
 * where: the line of a run file; NULL: the command line. */
static tally_status set(settings *s, const char *where, const char *name,
                        const char *value)
{
    const tally_origin origin = where ? TALLY_FROM_FILE : TALLY_FROM_COMMAND;
    bool adds = strcmp(name, "augment") == 0 || strcmp(name, "probe") == 0;
    const setting *before = adds ? tally_settings_winner(s, name) : NULL;
    char both[TALLY_SPEC_MOST];

    if (!before || before->origin != origin || strcmp(before->value, "none") == 0 ||
        strcmp(value, "none") == 0)
        return tally_settings_set_from(s, origin, where, name, value);
    int length = snprintf(both, sizeof both, "%s+%s", before->value, value);
    if (length >= (int)sizeof both)
        return TALLY_FAIL(OPTION, "--%s has more than %zu characters", name,
                          sizeof both - 1);
    return tally_settings_set_from(s, origin, where, name, both);
}

static char *trim(char *text)
{
    size_t n = strlen(text);

    while (n > 0 && isspace((unsigned char)text[n - 1]))
        text[--n] = '\0';
    while (isspace((unsigned char)*text))
        text++;
    return text;
}

/* Notes the deleted keys of a spec, so that one message names all of a file.  Returns whether one is refused. */
static bool note_deleted_keys(reader *r, const char *spec)
{
    char member[TALLY_LABEL_MOST];
    size_t used = strlen(r->deleted);
    bool is_refused = false;

    snprintf(member, sizeof member, "%.*s", (int)strcspn(spec, ":"), spec);
    for (const tally_alias *a = NULL;
         (a = tally_alias_next(TALLY_ALIAS_KEY, member, a));) {
        const tally_substring value = tally_spec_value(NULL, spec, a->alias);

        if (a->advice != tally_alias_deleted || !value.at) continue;
        tally_text_append(r->deleted, sizeof r->deleted, &used, ", %s (line %d)",
                          a->alias, r->line);
        is_refused |= !a->accepted || !tally_substring_is(value, a->accepted);
    }
    r->is_refused |= is_refused;
    return is_refused;
}

static tally_status set_pair(reader *r, const char *name, const char *text)
{
    TALLY_SCOPED_STRBUF value = {0};
    char where[512];

    snprintf(where, sizeof where, "%s:%d", r->path, r->line);
    if (++r->count > FILE_SETTINGS_MAX)
        return TALLY_FAIL(FORMAT, "%s exceeds the limit of %d settings for a run file",
                          r->path, FILE_SETTINGS_MAX);
    if (r->section[0])
        return TALLY_FAIL(
            OPTION,
            "%s: run files have no sections such as [%s]: write optimizer.beta = 0.9 for an option of the optimizer",
            where, r->section);

    if (tally_file_value_parse(text, &value))
        return TALLY_FAIL(OPTION, "%s: %s", where, tally_error_sentence());
    if (note_deleted_keys(r, tally_strbuf_text(&value).at)) return TALLY_OK;
    return set(r->request, where, name, tally_strbuf_text(&value).at);
}

static bool is_derived(reader *r, const char *line)
{
    const size_t length = strlen(line), mark = strlen(CLI_DERIVED_MARK);
    const bool repeats = strncmp(r->derived, line, length) == 0 &&
                         strncmp(r->derived + length, " (", 2) == 0;

    snprintf(r->derived, sizeof r->derived, "%s",
             strncmp(line, CLI_DERIVED_MARK, mark) == 0 ? line + mark : "");
    return repeats;
}

/* NAME = VALUE or NAME: VALUE, where the value may begin with '#'. */
static tally_status read_line(reader *r, char *line)
{
    line = trim(line);
    if (is_derived(r, line) || *line == '\0' || *line == '#' || *line == ';')
        return TALLY_OK;
    char *separator = strpbrk(line, *line == '[' ? "]" : "=:");

    if (!separator)
        return TALLY_FAIL(FORMAT, "%s:%d: the line is not name = value", r->path,
                          r->line);
    *separator = '\0';
    if (*line == '[') {
        snprintf(r->section, sizeof r->section, "%s", line + 1);
        return TALLY_OK;
    }
    return set_pair(r, trim(line), separator + 1);
}

/* The bytes of a file or pipe, owned by the caller. */
tally_status cli_read_bytes(const char *path, char **bytes, size_t *n)
{
    FILE *file = fopen(path, "r");

    if (!file) return TALLY_FAIL_ERRNO(errno, "cannot open %s", path);
    *bytes = malloc(FILE_BYTES_MAX + 1);
    if (*bytes) *n = fread(*bytes, 1, FILE_BYTES_MAX + 1, file);
    bool failed = ferror(file);
    int why = errno;
    fclose(file);
    if (failed) return TALLY_FAIL_ERRNO(why, "cannot read %s", path);
    if (*n > FILE_BYTES_MAX)
        return TALLY_FAIL(FORMAT, "%s exceeds the limit of %d MiB", path,
                          FILE_BYTES_MAX >> 20);
    return *bytes ? TALLY_OK : TALLY_FAIL(MEMORY, "%s: no memory to read it", path);
}

static tally_status read_pairs(reader *r, const char *bytes, size_t n)
{
    TALLY_SCOPED char *text = NULL;

    TALLY_TRY(tally_text_decode(r->path, bytes, n, &text, &n));
    text[tally_normalize_newlines(text, n)] = '\0';
    for (char *rest = text; rest;) {
        r->line++;
        TALLY_TRY(read_line(r, strsep(&rest, "\n")));
    }
    if (r->is_refused)
        return TALLY_FAIL(OPTION, "%s has deleted options, so remove them: %s", r->path,
                          r->deleted + 2);
    return TALLY_OK;
}

static tally_status read_file(const char *path, cli_run_file *kept, settings *request)
{
    reader r = {.path = path, .request = request};
    cli_run_file own = {0}, *file = kept ? kept : &own;
    tally_status status =
        file->bytes ? TALLY_OK : cli_read_bytes(path, &file->bytes, &file->n);

    if (!status) status = read_pairs(&r, file->bytes, file->n);
    free(own.bytes);
    return status;
}

tally_status cli_arguments_read_file(const char *path, settings *request)
{
    return read_file(path, NULL, request);
}

static const cli_flag *own_flag(const cli_flag *flags, const char *name)
{
    for (const cli_flag *f = flags; f->name; f++)
        if (strcmp(f->name, name) == 0) return f;
    name = tally_alias_resolve(TALLY_ALIAS_FLAG, NULL, name);
    for (const cli_flag *f = flags; f->name; f++)
        if (!f->unaliased && strcmp(f->name, name) == 0) return f;
    return NULL;
}

/* The command's own flag that has the meaning of `name`, or NULL. */
static const char *find_synonym(const cli_flag *flags, const char *name)
{
    static const char *const synonyms[][2] = {
        {"hosts",       "nodes"                        },
        {"link",        "net network bandwidth latency"},
        {"parameters",  "params weights sizes"         },
        {"all",         "compare"                      },
        {"compression", "compare"                      }
    };

    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        if (tally_config_field_is_of(name, synonyms[i][1]) &&
            own_flag(flags, synonyms[i][0]))
            return synonyms[i][0];
    return NULL;
}

/* text <- a clause that names the commands with this flag, or "".  The flags of train are left out.
 * So are those that `command` takes in another of its modes. */
static void find_owners(const char *command, const char *name, char *text,
                        size_t capacity)
{
    /* clang-format off */
    static const char *const owners[][2] = {
        {"tally launch", "elastic survive sync sync-include sync-exclude sync-list sync-cache hostfile "
                         "interface remote-shell start-timeout host-discovery-script min-hosts "
                         "max-restarts host-timeout host-wait"},
        {"tally bench train", "compare baseline rounds target-accuracy target-loss look-every html "
                              "finish plots same-recipe trials vary csv"},
        {"tally bench scaling", "baseline rounds html plots same-recipe trials vary csv"},
        {"tally bench predict", "parameters plots html all net products matmul memory scaling factors "
                                "bare failures restart save csv pcie gpu-memory"},
        {"tally bench exchange", "sizes update percentiles factor repeats csv"},
        {"tally bench collective", "op sizes factor repeats csv"},
        {"tally bench kernel", "only seconds csv"},
        {"tally bench net", "sizes rounds table all-pairs factor csv"},
        {"tally report", "plots format tensorboard"},
        {"tally eval", "checkpoint like split"},
        {"tally predict", "edges format probabilities read like"},
        {"tally export", "format dtype names"},
        {"tally generate", "prompt chat system template template-arguments tools tokens temperature "
                           "top-k top-p kv-cache quantize"},
        {"tally tune", "vary trials search together"},
        {"tally info", "markdown"},
        {"tally probe", "probe"},
        {"tally hvp", "vector split"},
        {"tally play", "speed"},
    };
    /* clang-format on */
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < sizeof owners / sizeof *owners; i++) {
        if (!tally_config_field_is_of(name, owners[i][1])) continue;
        if (strcmp(command, owners[i][0]) == 0) {
            text[0] = '\0';
            return;
        }
        tally_text_append(text, capacity, &used, "%s%s",
                          used ? ", " : "; it belongs to ", owners[i][0]);
    }
}

/* No such flag: what it is called here; or else the commands that have it, and the nearest of the
 * command's own and of the run's options. */
static tally_status unknown(const cli_grammar *g, const char *name, const char *nearest)
{
    const char *advice = tally_alias_advice(TALLY_ALIAS_FLAG, NULL, name);
    const char *synonym = find_synonym(g->flags, name);
    char near[64], owners[192] = "";

    if (advice)
        return TALLY_FAIL_BECAUSE(OPTION, USAGE, "%s has no option --%s; %s",
                                  g->command, name, advice);
    for (const cli_flag *f = g->flags; f->name; f++)
        tally_text_nearer(name, f->name, &nearest);
    if (synonym)
        nearest = synonym;
    else
        find_owners(g->command, name, owners, sizeof owners);
    if (!nearest)
        return TALLY_FAIL_BECAUSE(OPTION, USAGE, "%s has no option --%s%s", g->command,
                                  name, owners);
    snprintf(near, sizeof near, "%s", nearest);
    for (char *p = near; *p; p++)
        if (*p == '_') *p = '-';
    return TALLY_FAIL_BECAUSE(OPTION, USAGE,
                              "%s has no option --%s%s; did you mean --%s?", g->command,
                              name, owners, near);
}

/* The value of --name: what follows '=', else the next word. */
static const char *value_of(const char *equals, int count, char *const *words, int *at)
{
    if (equals) return equals + 1;
    if (*at + 1 >= count || strncmp(words[*at + 1], "--", 2) == 0) return NULL;
    return words[++*at];
}

/* Whether a word is meant as a truth value, even if it is not a valid one. */
static bool looks_boolean(const char *word)
{
    return *tally_alias_truth(word) ||
           (*word && strspn(word, "0123456789") == strlen(word));
}

/* A Boolean option of a run needs no value: --zero means --zero true. */
static const char *option_value(const char *name, const char *equals, int count,
                                char *const *words, int *at)
{
    char field[TALLY_LABEL_MOST];
    const tally_option *o =
        tally_options_find(&tally_config_about, tally_config_field(name, field));

    if (o && o->kind == TALLY_FLAG && !equals &&
        !(*at + 1 < count && looks_boolean(words[*at + 1])))
        return "true";
    return value_of(equals, count, words, at);
}

static tally_status keep_text(const cli_flag *flag, const char *value)
{
    size_t i = 0;

    if (flag->most == 0) {
        *flag->text = value;
        return TALLY_OK;
    }
    while (i < flag->most && flag->text[i])
        i++;
    if (i == 1 && flag->most == 1)
        return TALLY_FAIL(OPTION, "--%s is given twice", flag->name);
    if (i == flag->most)
        return TALLY_FAIL(OPTION, "--%s is given more than %zu times", flag->name,
                          flag->most);
    flag->text[i] = value;
    return TALLY_OK;
}

/* -h is --help; the only other short flag is -o. */
static bool asks_for_help(const cli_grammar *g, const char *word)
{
    const cli_flag *flag = own_flag(g->flags, "help");

    if (strcmp(word, "-h") != 0 || !flag || !flag->set) return false;
    *flag->set = true;
    return true;
}

/* words[*at] is this flag, which the user called `name`.  With `any`, its value may be a next
 * word that begins with "--". */
static tally_status read_flag(const cli_flag *flag, const char *name, bool any,
                              int count, char *const *words, int *at)
{
    const char *equals = strchr(words[*at], '=');

    if (flag->set) *flag->set = true;
    if (!flag->text && !flag->value)
        return equals ? TALLY_FAIL(OPTION, "--%s takes no value", name) : TALLY_OK;
    const char *value = value_of(equals, count, words, at);

    if (!value && any && *at + 1 < count) value = words[++*at];
    if (!value || !*value) return TALLY_FAIL(OPTION, "--%s needs a value", name);
    return flag->text ? keep_text(flag, value) : TALLY_OK;
}

static tally_status read_option(const cli_grammar *g, int count, char *const *words,
                                int *at, settings *request)
{
    const char *word = strcmp(words[*at], "-o") == 0 ? "output" : words[*at] + 2,
               *nearest = NULL;
    char name[64], field[TALLY_LABEL_MOST];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "="), word);
    const cli_flag *flag = own_flag(g->flags, name);

    if (flag) return read_flag(flag, name, false, count, words, at);
    if (!tally_config_knows(name, &nearest)) return unknown(g, name, nearest);
    if (g->takes && !g->takes(tally_config_field(name, field)))
        return TALLY_FAIL_BECAUSE(OPTION, USAGE, "%s does not use --%s", g->command,
                                  name);
    const char *value = option_value(name, strchr(word, '='), count, words, at);

    return value ? set(request, NULL, name, value)
                 : TALLY_FAIL(OPTION, "--%s needs a value", name);
}

static tally_status unknown_short(const cli_grammar *g, const char *word)
{
    const char *advice = tally_alias_advice(TALLY_ALIAS_FLAG, NULL, word + 1);

    return TALLY_FAIL_BECAUSE(OPTION, USAGE, "%s does not know %s; %s", g->command,
                              word, advice ? advice : "its flags begin with --");
}

/* An argument that is neither a valid run file nor named like one is probably data. */
static tally_status read_file_argument(const char *path, cli_run_file *kept,
                                       settings *request)
{
    tally_status status = read_file(path, kept, request);
    char cause[512];

    if (status != TALLY_FORMAT || strstr(path, ".ini")) return status;
    snprintf(cause, sizeof cause, "%s", tally_error_sentence());
    return TALLY_FAIL(FORMAT, "%s; it was read as a run file: give data with --data",
                      cause);
}

/* What a command line has given.  The settings and the run file may be NULL. */
typedef struct given_values {
    const cli_flag *flags;
    const settings *settings;
    const char *file;
} given_values;

static tally_status check_output(const given_values *c, const char *output)
{
    for (size_t i = 0; c->settings && i < c->settings->count; i++) {
        const setting *x = &c->settings->at[i];

        if (!outputs_has_option(x->name))
            TALLY_TRY(outputs_check_option(output, x->name, x->value));
    }
    for (const cli_flag *f = c->flags; f->name; f++)
        for (size_t i = 0; f->text && (i == 0 || i < f->most); i++)
            if (!outputs_has_option(f->name))
                TALLY_TRY(outputs_check_value(output, f->text[i]));
    TALLY_TRY(outputs_check_value(output, c->file));
    return outputs_check_value(output, "/dev/stdin");
}

/* A command that reads a stored run also checks its outputs against that. */
static tally_status check_outputs(const given_values *c)
{
    char record[TALLY_PATH_MOST];

    for (size_t i = 0; c->settings && i < c->settings->count; i++) {
        const setting *x = &c->settings->at[i];

        if (outputs_has_option(x->name)) TALLY_TRY(check_output(c, x->value));
        if (strcmp(x->name, "trainer") != 0) continue;
        const tally_substring key = tally_spec_value(NULL, x->value, "record");

        if (!key.length) continue;
        TALLY_TRY(tally_path(record, "%.*s", (int)key.length, key.at));
        TALLY_TRY(check_output(c, record));
    }
    for (const cli_flag *f = c->flags; f->name; f++)
        if (f->text && outputs_has_option(f->name))
            TALLY_TRY(check_output(c, *f->text));
    return TALLY_OK;
}

tally_status cli_arguments_read(const cli_grammar *grammar, int count,
                                char *const *words, settings *request)
{
    const char *file = NULL;

    if (own_flag(grammar->flags, "plugin")) TALLY_TRY(cli_plugins_load(count, words));
    for (int i = 0; i < count; i++) {
        if ((strncmp(words[i], "--", 2) == 0 && words[i][2]) ||
            strcmp(words[i], "-o") == 0) {
            TALLY_TRY(read_option(grammar, count, words, &i, request));
        } else if (asks_for_help(grammar, words[i])) {
            continue;
        } else if (words[i][0] == '-') {
            return unknown_short(grammar, words[i]);
        } else if (!grammar->file) {
            return TALLY_FAIL_BECAUSE(OPTION, USAGE, "%s takes only flags, not %s",
                                      grammar->command, words[i]);
        } else if (file) {
            return TALLY_FAIL_BECAUSE(OPTION, USAGE,
                                      "%s takes one run file; %s is a second",
                                      grammar->command, words[i]);
        } else {
            TALLY_TRY(read_file_argument(words[i], grammar->contents, request));
            file = words[i];
        }
    }
    return check_outputs(&(given_values){grammar->flags, request, file});
}

tally_status cli_arguments_read_own(
    const cli_flag *flags, int count, char *const *words,
    tally_status (*other)(void *job, const char *argument), void *job)
{
    if (own_flag(flags, "plugin")) TALLY_TRY(cli_plugins_load(count, words));
    for (int i = 0; i < count; i++) {
        const char *word = words[i];
        char name[64] = "";

        if (strcmp(word, "-h") == 0) word = "--help";
        if (strcmp(word, "-o") == 0) word = "--out";
        if (strncmp(word, "--", 2) == 0)
            snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
        const cli_flag *flag = own_flag(flags, name);

        TALLY_TRY(flag ? read_flag(flag, name, true, count, words, &i)
                       : other(job, words[i]));
    }
    return check_outputs(&(given_values){.flags = flags});
}
