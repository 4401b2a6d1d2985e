/* export.c — `tally export`: a trained model as a file for other programs.
 *
 * It calls tally/inference.h.  Under a launcher only rank 0 works. */

#include "tools/export/export.h"

#include "tally/inference.h"

#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/words.h"

#include <stdio.h>
#include <string.h>

typedef struct job {
    cli_failure *failure;
    const char *run, *out, *names;
    bool help, quiet;
    tally_status asked; /* of reading the words; agreed on once there are ranks */
} job;

static const char usage[] =
    "tally export RUN --out FILE.safetensors|FILE.onnx [--names torch|tally]\n"
    "\n"
    "  RUN                  a run folder of tally train --out, one checkpoint, or a file\n"
    "                       of weights\n"
    "  --out FILE, -o FILE  where to write: a .safetensors has the weights by name, for\n"
    "                       PyTorch and for Tally; an .onnx the whole model, from rows as\n"
    "                       tally predict reads them to probabilities\n"
    "  --names torch|tally  of the weights in a .safetensors: as PyTorch calls and orders\n"
    "                       them, or as a run folder does (torch)\n"
    "  --quiet              say nothing but errors\n"
    "  --backtrace          show the places an error went through\n"
    "  --help               this page\n";

/* ---- words ---- */

static tally_status read_word(job *j, int count, char *const *words, int *at)
{
    const char *word = words[*at];
    bool found;

    TALLY_TRY(cli_arguments_value("--out", "-o", count, words, at, &j->out, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(
        cli_arguments_value("--names", "--names", count, words, at, &j->names, &found));
    if (found || strcmp(word, "--backtrace") == 0) return TALLY_OK;
    j->help |= strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
    j->quiet |= strcmp(word, "--quiet") == 0;
    if (j->help || strcmp(word, "--quiet") == 0) return TALLY_OK;
    if (word[0] == '-' || j->run)
        return TALLY_FAIL(OPTION,
                          word[0] == '-'
                              ? "tally export has no option %s; it has --out "
                                "and --names"
                              : "tally export takes one run; %s is more",
                          word);
    j->run = word;
    return TALLY_OK;
}

static tally_status read_words(job *j, int count, char *const *words)
{
    for (int i = 0; i < count; i++)
        TALLY_TRY(read_word(j, count, words, &i));
    if (j->help) return TALLY_OK;
    if (!j->run || !j->out)
        return TALLY_FAIL(OPTION, "tally export needs a run and a file, such as "
                                  "tally export runs/a -o model.safetensors");
    return export_check_arguments(j->out, j->names);
}

/* ---- the file ---- */

static void print_warning(const tally_inference *model)
{
    const char *warning = tally_inference_warning(model);

    if (*warning) cli_say(stderr, "tally: warning: ", warning);
}

static tally_status write_file(const job *j, tally_inference *model)
{
    const tally_inference_info *info = tally_inference_get_info(model);

    print_warning(model);
    TALLY_TRY(tally_inference_export(model, j->out, j->names));
    print_warning(model);
    if (!j->quiet)
        fprintf(stderr, "%llu weights of step %llu\n",
                (unsigned long long)info->parameters, (unsigned long long)info->step);
    return TALLY_OK;
}

static tally_status work_alone(const job *j)
{
    tally_inference *model;

    TALLY_TRY(tally_inference_open(&model, j->run, NULL));
    tally_status status = write_file(j, model);
    tally_inference_close(model);
    return status;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    tally_status status = cli_meet(c, j->asked);

    if (!status) status = tally_agree(c, c->rank == 0 ? work_alone(j) : TALLY_OK);
    return cli_failure_on_rank(j->failure, c, status);
}

static tally_status run_export(cli_failure *failure, int count, char *const *words)
{
    job j = {.failure = failure};

    j.asked = read_words(&j, count, words);
    if (j.help) {
        fputs(usage, stdout);
        return TALLY_OK;
    }
    return tally_launch("auto", on_rank, &j);
}

const cli_command cli_export = {"export", "a trained model for other programs",
                                run_export};
