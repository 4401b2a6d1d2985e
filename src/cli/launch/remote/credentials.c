/* credentials.c — keeps the credentials in the environment from reaching other hosts.
 *
 * The connections of mpirun and Slurm are not encrypted.  A variable holds a credential if
 *
 *     its name says so, and it is no ordinary setting, such as a switch or a local path
 *     it has the value of such a variable, a private key, or a token with a well-known prefix
 *     it has a URL with a user, a password or a token */

#include "cli/launch/remote/credentials.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A shorter value may equal another by chance, or be part of it. */
enum { MIN_COPIED_BYTES = 6, MIN_EMBEDDED_BYTES = 12, MAX_NAME_BYTES = 256 };

/* These end a word of a name, or a parameter of a URL.  TOKENIZERS_PARALLELISM has none. */
#define CREDENTIAL_WORDS                                                               \
    "(tokens?|secrets?|passw(or)?ds?|passphrase|credentials?|authorization|cookie|"    \
    "signature|(api|access|private|secret)key)[0-9]*"
#define SHORT_CREDENTIAL_WORDS "(keys?|pass|auth|creds?|pat|jwt|sig)[0-9]*"

static const char credential_name[] =
    "secret|password|_pwd$|(" CREDENTIAL_WORDS "|(^|_)" SHORT_CREDENTIAL_WORDS ")(_|$)";
static const char setting[] = "^([0-9]{0,5}|true|false|yes|no|on|off|none|auto)$";
static const char numeric_credential[] =
    "^[^=]*(token|secret|password|api_?key)[0-9_]*=[0-9]{3}";
/* Counts and names of a language model's tokens, and names of fields. */
static const char program_setting[] =
    "^[^=]*(tokens|token_id)[^=]*=[0-9._e]+[kmb]?$|"
    "^([^=]*_)?((pad|[be]os|unk|sep|cls|mask|stop)_token|"
    "(sort|group|partition|join|cache|label|text|image|input|output|target|metric)_key)s?=.{0,19}$";
static const char credential_value[] =
    "(http|ws)s?://[^/ ]*@|://[^/ ]*:([0-9]*([^0-9/ ][^ ]*)?|/[^ ]*)@|"
    "://[^ ]*[?&;#]([^ =&]*" CREDENTIAL_WORDS "|([^ =&]*[-_])?" SHORT_CREDENTIAL_WORDS
    ")=[^&]|"
    "(password|secret|(account|api[-_]?)key)=[^ &;]|private key-----|"
    "(^|[^[:alnum:]_/])((hf|gh[opsu])_[[:alnum:]]{30}|github_pat_|glpat-|bearer [^ ])";
static const char proxy_with_user[] = "^[^=]*proxy[^=]*=.*@";

/* The launchers, MPI and the network libraries need their own keys, and a login's variables. */
static const char of_launchers[] =
    "TALLY_LAUNCH_* TALLY_ELASTIC_* SLURM* PBS_* LSB_* LSF_* SGE_* OMPI_* PRTE_* PMI* "
    "HYDRA_* I_MPI_* FI_* UCX_* PSM* SSH_AUTH_SOCK PATH LD_LIBRARY_PATH HOME PWD USER LOGNAME";

static const char *split(const char *entry, char name[MAX_NAME_BYTES])
{
    const size_t n = strcspn(entry, "=");

    snprintf(name, MAX_NAME_BYTES, "%.*s", (int)n, entry);
    return entry + n + (entry[n] == '=');
}

/* An expression may match any line, so a value of several lines is no setting. */
static bool is_named_as_credential(const char *entry)
{
    char name[MAX_NAME_BYTES];
    const char *value = split(entry, name);

    if (!text_matches(name, credential_name)) return false;
    if (strchr(value, '\n')) return true;
    if (text_matches(entry, program_setting)) return false;
    if (text_matches(value, setting)) return text_matches(entry, numeric_credential);
    return *value != '/' ||
           !(tally_file_exists(value) || word_matches(name, "*_PATH *_FILE *_DIR"));
}

bool credentials_are_in(const char *entry)
{
    char name[MAX_NAME_BYTES];
    const char *value = split(entry, name);

    if (word_matches(name, of_launchers)) return false;
    if (is_named_as_credential(entry) || text_matches(value, credential_value) ||
        text_matches(entry, proxy_with_user))
        return true;
    for (char **each = environ; *each; each++) {
        const char *other = split(*each, name);
        const size_t n = strlen(other);
        const bool has_value = n < MIN_EMBEDDED_BYTES
                                   ? n >= MIN_COPIED_BYTES && strcmp(value, other) == 0
                                   : strstr(value, other) != NULL;

        if (has_value && is_named_as_credential(*each)) return true;
    }
    return false;
}

static bool lists_variable(const char *list, const char *name)
{
    for (; list && *list; list += strcspn(list, ",;"), list += *list != '\0')
        if (strcspn(list, ",;=") == strlen(name) &&
            strncmp(list, name, strlen(name)) == 0)
            return true;
    return false;
}

/* Each launcher has its own option for that: -x, -genvlist, --export, --env, -E and more. */
static bool is_requested(const mpi_launcher *l, const char *name)
{
    const launch_request *r = l->request;
    char list[TALLY_PATH_MOST];

    if (request_option(r, "*envall") ||
        lists_variable(request_option(r, "export"), "ALL"))
        return true;
    for (size_t i = 0; i < r->option_count; i++)
        if (lists_variable(r->options[i].value, name) &&
            !word_is_option(r->options[i].words[0], "*excl* *remove* *unset*"))
            return true;
    return launcher_parameter(l, "mca_base_env_list", list) &&
           lists_variable(list, name);
}

void credentials_unset(const mpi_launcher *l, command_line *c)
{
    char name[MAX_NAME_BYTES];

    for (char **each = environ; *each; each++) {
        split(*each, name);
        if (!credentials_are_in(*each) || is_requested(l, name)) continue;
        command_add(c, "-u");
        command_add(c, "%s", name);
    }
}

void credentials_withhold(const mpi_launcher *l, command_line *c)
{
    SCOPED_COMMAND options = {0};

    credentials_unset(l, &options);
    if (options.count) command_add(c, "env");
    command_add_all(c, options.words, options.count);
    c->memory.failed |= options.memory.failed;
}
