/* credentials.c — keeps the credentials in the environment from reaching other hosts.
 *
 * The connections of mpirun and Slurm are not encrypted.  A variable holds a credential if
 *
 *     its name says so, and its value is neither a switch, a small number nor a local path
 *     it has the value of such a variable, or a token with a well-known prefix
 *     it has a URL with a user, a password or a token */

#include "cli/launch/remote/credentials.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A shorter value may be part of another by chance, as "postgres" is of a PATH. */
enum { MIN_EMBEDDED_BYTES = 16, MAX_NAME_BYTES = 256 };

/* These end a word of a name, or a parameter of a URL.  TOKENIZERS_PARALLELISM has none. */
#define CREDENTIAL_WORDS                                                               \
    "(tokens?|secrets?|passw(or)?ds?|passphrase|credentials?|authorization|cookie|"    \
    "signature|(api|access|private|secret)key)[0-9]*"
#define SHORT_CREDENTIAL_WORDS "(keys?|pass|auth|creds?|pat|jwt|sig)[0-9]*"

static const char credential_name[] =
    "secret|password|_pwd$|(" CREDENTIAL_WORDS "|(^|_)" SHORT_CREDENTIAL_WORDS ")(_|$)";
static const char setting[] = "^([0-9]{0,5}|true|false|yes|no|on|off|none|auto)$";
static const char credential_value[] =
    "://[^/ ]*(:[^ ]*)?@|"
    "://[^ ]*[?&;#]([^ =&]*" CREDENTIAL_WORDS "|([^ =&]*[-_])?" SHORT_CREDENTIAL_WORDS
    ")=[^&]|"
    "(^|[^[:alnum:]_/])((hf|gh[opsu])_[[:alnum:]]{30}|github_pat_|glpat-|bearer [^ ])";
static const char proxy_with_user[] = "^[^=]*proxy[^=]*=.*@";

/* The launchers, MPI and the network libraries need their own keys. */
static const char of_launchers[] =
    "TALLY_LAUNCH_* TALLY_ELASTIC_* SLURM* PBS_* LSB_* LSF_* SGE_* OMPI_* PRTE_* PMI* "
    "HYDRA_* I_MPI_* FI_* UCX_* PSM* SSH_AUTH_SOCK";

static const char *split(const char *entry, char name[MAX_NAME_BYTES])
{
    const size_t n = strcspn(entry, "=");

    snprintf(name, MAX_NAME_BYTES, "%.*s", (int)n, entry);
    return entry + n + (entry[n] == '=');
}

static bool is_named_as_credential(const char *name, const char *value)
{
    if (word_matches(name, "*TOKENS*") && text_matches(value, "^[0-9._e]+[kmb]?$"))
        return false;
    return text_matches(name, credential_name) && !text_matches(value, setting) &&
           !(*value == '/' &&
             (tally_file_exists(value) || word_matches(name, "*_PATH *_FILE *_DIR")));
}

bool credentials_are_in(const char *entry)
{
    char name[MAX_NAME_BYTES];
    const char *value = split(entry, name);

    if (word_matches(name, of_launchers)) return false;
    if (text_matches(value, credential_value) || text_matches(entry, proxy_with_user))
        return true;
    for (char **each = environ; *each; each++) {
        const char *other = split(*each, name);
        const bool has_value = strlen(other) < MIN_EMBEDDED_BYTES
                                   ? strcmp(value, other) == 0
                                   : strstr(value, other) != NULL;

        if (has_value && is_named_as_credential(name, other)) return true;
    }
    return false;
}

static bool is_requested(const mpi_launcher *l, const char *name)
{
    char list[TALLY_PATH_MOST];

    return request_sets_variable(l->request, name) ||
           (launcher_parameter(l, "mca_base_env_list", list) && strstr(list, name));
}

void credentials_unset(const mpi_launcher *l, command_line *c)
{
    char name[MAX_NAME_BYTES];

    if (request_option(l->request, "export *envall *envlist")) return;
    for (char **each = environ; *each; each++) {
        split(*each, name);
        if (!credentials_are_in(*each) || is_requested(l, name)) continue;
        command_add(c, "-u");
        command_add(c, "%s", name);
    }
}
