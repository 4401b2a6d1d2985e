/* export.c — `tally export`: a trained model as a file for other programs.
 *
 * It calls tally/inference.h.  Under a launcher only rank 0 works. */

#include "tools/export/export.h"

#include "tally/inference.h"

#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/words.h"

#include <stdio.h>

typedef struct job {
    const char *run, *model;
    export_arguments arguments;
    export_request request;
    bool help, quiet;
} job;

static const char usage[] =
    "tally export RUN --output FILE.safetensors|FILE.onnx|FILE.gguf\n"
    "tally export RUN --output DIR --format hf|peft\n"
    "\n"
    "  RUN                  a run folder of tally train --output, one checkpoint, or a\n"
    "                       .safetensors file\n"
    "  --output FILE, -o    .safetensors: the weights, for PyTorch and for Tally;\n"
    "                       .onnx: the whole model, from raw inputs to predictions;\n"
    "                       .gguf: a model of the Llama family, for llama.cpp\n"
    "  --format hf|peft     a new folder: a language model for transformers, or its\n"
    "                       adapter for PEFT; .gguf and hf have the adapter merged\n"
    "  --dtype TYPE         of .gguf and hf: float32, float16 or bfloat16 (float32;\n"
    "                       for .gguf of a 16-bit base model float16)\n"
    "  --model DIR          where the run's base model is now, if it was moved\n"
    "  --names torch|tally  tensor names and order in a .safetensors file: those of\n"
    "                       PyTorch, or those of a checkpoint (torch)\n"
    "  --quiet              print only errors and warnings\n"
    "  --backtrace          print a backtrace with an error\n"
    "  --help               show this help\n";

/* ---- arguments ---- */

static tally_status set_run(void *context, const char *argument)
{
    job *j = context;

    if (argument[0] == '-' || j->run)
        return TALLY_FAIL(
            OPTION,
            argument[0] == '-'
                ? "tally export has no option %s; it has --output, --format, --dtype, --model and --names"
                : "tally export takes one run; unexpected argument %s",
            argument);
    j->run = argument;
    return TALLY_OK;
}

static tally_status parse_arguments(job *j, int count, char *const *arguments)
{
    const cli_flag flags[] = {
        {"out",    .text = &j->arguments.path  },
        {"format", .text = &j->arguments.format},
        {"names",  .text = &j->arguments.names },
        {"dtype",  .text = &j->arguments.dtype },
        {"model",  .text = &j->model           },
        {"quiet",  .set = &j->quiet            },
        CLI_LAST_FLAGS(&j->help),
    };

    TALLY_TRY(cli_arguments_read_own(flags, count, arguments, set_run, j));
    if (j->help) return TALLY_OK;
    if (!j->run || !j->arguments.path)
        return TALLY_FAIL(OPTION, "tally export needs a run and a file, such as "
                                  "tally export runs/a -o model.safetensors");
    return export_parse(&j->request, &j->arguments);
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
    TALLY_TRY(export_model(model, &j->request));
    print_warning(model);
    if (!j->quiet && j->request.format >= EXPORT_GGUF)
        fprintf(stderr, "exported the %s of step %llu\n",
                j->request.format == EXPORT_PEFT ? "adapter" : "model",
                (unsigned long long)info->step);
    else if (!j->quiet)
        fprintf(stderr, "exported %llu weights of step %llu\n",
                (unsigned long long)info->parameters, (unsigned long long)info->step);
    return TALLY_OK;
}

static tally_status run_locally(const void *context)
{
    const job *j = context;
    tally_inference *model;

    TALLY_TRY(tally_inference_open_from(
        &model, &(tally_inference_origin){j->run, .base = j->model}));
    tally_status status = write_file(j, model);
    tally_inference_close(model);
    return status;
}

static tally_status run_export(cli_failure *failure, int count, char *const *arguments)
{
    job j = {0};

    tally_status parsed = parse_arguments(&j, count, arguments);
    if (j.help) {
        fputs(usage, stdout);
        return TALLY_OK;
    }
    return cli_launch_on_first_rank(failure, parsed, run_locally, &j);
}

const cli_command cli_export = {
    "export", "export a trained model to ONNX, safetensors, GGUF or Hugging Face",
    run_export};
