/* job.c — what `tally launch --elastic` was asked to do.
 *
 * launch/run has found where the program begins, and lists the options in its help. */

#include "cli/elastic/job.h"

#include "base/declaration.h"
#include "base/text.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/setup/inheritance.h"
#include "tools/console/arguments.h"
#include "train/server/consistency/consistency.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { MAX_RANKS = 4096 };

/* ---- the options of the launcher ---- */

typedef struct launch_option {
    const char *names; /* each between blanks */
    const char **text;
    uint64_t *count, minimum;
    double *seconds;
} launch_option;

static bool is_named(const char *word, const char *names)
{
    char name[64];

    if (*word != '-') return false;
    word += strspn(word, "-");
    snprintf(name, sizeof name, " %.*s ", (int)strcspn(word, "="), word);
    return strstr(names, name) != NULL;
}

static tally_status set_option(const launch_option *o, const char *word,
                               const char *value)
{
    const int length = (int)strcspn(word, "=");

    if (o->text && !value[strspn(value, " \t")])
        return TALLY_FAIL(OPTION, "%.*s needs a value", length, word);
    if (o->text) *o->text = value;
    if (o->count && (!tally_text_count(value, o->count) || *o->count < o->minimum))
        return TALLY_FAIL(OPTION, "%.*s %s: expected a whole number from %" PRIu64,
                          length, word, value, o->minimum);
    if (o->seconds && (!tally_text_real(value, o->seconds) || !(*o->seconds >= 0.1) ||
                       *o->seconds > 1e9))
        return TALLY_FAIL(OPTION, "%.*s %s: expected seconds, at least 0.1", length,
                          word, value);
    return TALLY_OK;
}

static tally_status read_options(elastic_job *job, size_t count, char *const *words)
{
    const launch_option options[] = {
        {" hostfile machinefile f ",  .text = &job->host_file},
        {" host hosts hostlist H ",                           .text = &job->host_names},
        {" host-discovery-script ",.text = &job->discovery_script},
        {" remote-shell ",   .text = &job->remote_shell},
        {" n ",                           .count = &job->max_processes, .minimum = 1},
        {" min-hosts ",.count = &job->min_hosts, .minimum = 1},
        {" max-restarts ",                       .count = &job->max_restarts},
        {" host-timeout ",               .seconds = &job->timeout},
        {" host-wait ",               .seconds = &job->wait},
        {NULL              },
    };

    for (size_t i = 0; i < count; i++) {
        const char *word = words[i], *equals = strchr(word, '=');
        const launch_option *o = options;

        while (o->names && !is_named(word, o->names))
            o++;
        if (is_named(word, " N npernode pernode ppn ppr perhost rankfile rf add-host "
                           "add-hostfile nolocal "))
            return TALLY_FAIL(OPTION,
                              "--elastic places the processes itself: instead of %s, "
                              "give each host slots=K",
                              word);
        if (!o->names)
            command_add(&job->mpirun, "%s", word);
        else
            TALLY_TRY(set_option(o, word, equals ? equals + 1 : words[++i]));
    }
    if (!!job->host_file + !!job->host_names + !!job->discovery_script <= 1)
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "give only one of --hostfile, --host and --host-discovery-script");
}

/* The agents are started in the way that mpirun has been told to use. */
static const char *remote_shell_of_mpirun(const command_line *mpirun)
{
    for (size_t i = 0; i + 1 < mpirun->count; i++)
        if (strcmp(mpirun->words[i], "plm_rsh_agent") == 0 ||
            strcmp(mpirun->words[i], "plm_ssh_agent") == 0 ||
            is_named(mpirun->words[i], " launcher-exec "))
            return mpirun->words[i + 1];
    const char *shell = getenv("OMPI_MCA_plm_rsh_agent");

    if (!shell) shell = getenv("PRTE_MCA_plm_ssh_agent");
    return shell && shell[strspn(shell, " \t")] ? shell : NULL;
}

/* ---- the options of tally train ---- */

/* A consistency model may hand the run over to another trainer. */
static tally_status find_shared_weights(const tally_config *o, bool *shared)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(
        tally_family_open(&tally_consistency_family, o->consistency, &about, &options));
    const tally_trainer_ops *other =
        ((const tally_consistency_ops *)(const void *)about)->trainer;

    tally_options_close(about, options);
    *shared =
        tally_spec_provides(&tally_trainer_family,
                            other ? other->about.name : o->trainer, "shared_weights");
    return TALLY_OK;
}

static tally_status take_options(elastic_job *job)
{
    TALLY_TRY(tally_config_resolve_inheriting(&job->settings));
    const tally_config *o = job->settings.options;

    if (strcmp(o->comm, "auto") != 0)
        return TALLY_FAIL(OPTION, "--elastic uses virtual ranks; remove --comm");
    job->ranks = o->ranks;
    job->rank_unit = o->pipeline * (o->groups ? o->groups : 1);
    job->survives = o->guard != 0;
    TALLY_TRY(find_shared_weights(o, &job->needs_one_host));
    job->adds_ranks = !o->ranks && !job->needs_one_host;
    return TALLY_OK;
}

static void hash_command(elastic_job *job)
{
    uint64_t hash = 0;

    for (size_t i = 1; i < job->program.count; i++) {
        const char *word = job->program.words[i];

        if (!is_named(word, " quiet json backtrace "))
            hash = XXH3_64bits_withSeed(word, strlen(word), hash);
    }
    snprintf(job->command_hash, sizeof job->command_hash, "%016" PRIx64, hash);
}

static tally_status read_training(elastic_job *job)
{
    bool dry = false, help = false;
    const char *resume = NULL;
    const cli_flag flags[] = {
        {"resume",            &resume    },
        {"dry-run",           .set = &dry},
        {"json"             },
        {"quiet", .set = &job->quiet           },
        {"help-all",       .set = &help},
        CLI_LAST_FLAGS(&help),
    };
    const cli_grammar grammar = {
        .command = "tally train", .flags = flags, .file = true};

    TALLY_TRY(cli_arguments_read(&grammar, (int)job->program.count - 2,
                                 job->program.words + 2, &job->settings));
    if (help)
        return TALLY_FAIL(OPTION, "see tally train --help and tally launch --help");
    hash_command(job);
    job->resumes = resume && !dry;
    job->folder = resume;
    if (!job->resumes) TALLY_TRY(take_options(job));
    if (!resume && job->settings.options->out)
        job->folder = job->out = strdup(job->settings.options->out);
    if (dry && resume) job->adds_ranks = false;
    if (dry) job->folder = NULL;
    if (dry || job->folder) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "--elastic continues from checkpoints, so tally train needs "
                      "--output DIR");
}

static bool is_stored(const char *name)
{
    return strcmp(name, "out") != 0 && strcmp(name, "comm") != 0;
}

tally_status job_take_manifest(elastic_job *job, const char *manifest)
{
    json_auto_t *description = NULL;

    TALLY_TRY(
        tally_description_parse(&description, job->folder, manifest, strlen(manifest)));
    TALLY_TRY(tally_config_read(&job->settings, job->folder, description, is_stored));
    TALLY_TRY(take_options(job));
    if (!job->ranks)
        job->ranks =
            (uint64_t)json_integer_value(json_object_get(description, "ranks"));
    return TALLY_OK;
}

/* A single rank could not keep a copy on a second host. */
void job_choose_ranks(elastic_job *job, uint64_t earlier, uint64_t slots)
{
    if (!job->trains || job->ranks) return;
    job->ranks = earlier ? earlier : job->max_processes;
    if (job->ranks) return;
    if (slots > MAX_RANKS) slots = MAX_RANKS / job->rank_unit * job->rank_unit;
    if (slots < 2) slots = 2;
    job->ranks = (slots + job->rank_unit - 1) / job->rank_unit * job->rank_unit;
}

/* ---- open and close ---- */

tally_status job_open(elastic_job *job, int count, char *const *words)
{
    uint64_t options;

    job->min_hosts = 1;
    job->max_restarts = 100;
    job->timeout = 5;
    job->wait = 600;
    if (count < 2 || !tally_text_count(words[0], &options) ||
        options > (uint64_t)count - 2)
        return TALLY_FAIL(OPTION,
                          "--supervise is internal; use tally launch --elastic");
    TALLY_TRY(read_options(job, options, words + 1));
    if (!job->remote_shell) job->remote_shell = remote_shell_of_mpirun(&job->mpirun);
    command_add_all(&job->program, words + 1 + options, (size_t)count - 1 - options);
    TALLY_TRY(tally_arena_check(&job->program.memory, "the command"));
    job->trains = job->program.count > 1 &&
                  strcmp(job->program.words[0], job->tally) == 0 &&
                  strcmp(job->program.words[1], "train") == 0;
    return job->trains ? read_training(job) : TALLY_OK;
}

void job_close(elastic_job *job)
{
    command_close(&job->mpirun);
    command_close(&job->program);
    tally_config_close(&job->settings);
    free(job->out);
}
