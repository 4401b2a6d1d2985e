/* export.c — `tally export`: a trained model as a file for other programs.
 *
 * It calls tally/inference.h.  Under a launcher only rank 0 works. */

#include "tools/export/export.h"

#include "tally/inference.h"

#include "base/system/space.h"
#include "base/text.h"
#include "data/blocks/cache.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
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
    "tally export RUN --output DIR --format hf|peft\n\n"
    "RUN is a run folder of tally train --output, one checkpoint, or a .safetensors file.\n"
    "The extension selects the format: .safetensors has the weights, for PyTorch and Tally;\n"
    ".onnx the whole model, from raw inputs to predictions; .gguf a language model,\n"
    "for llama.cpp. With .gguf and hf an adapter is merged into the weights.\n\n";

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
        {"out",    &j->arguments.path,   NULL,      "FILE",        "the output file or folder; also -o"     },
        {"format", &j->arguments.format, NULL,      "hf|peft",
         "a new folder: the model for transformers or timm, or an adapter for PEFT"                         },
        {"dtype",  &j->arguments.dtype,  NULL,      "TYPE",
         "of .gguf and hf: float32, float16 or bfloat16 (float32; float16 for .gguf of a 16-bit base model)"},
        {"model",  &j->model,            NULL,      "DIR",
         "where the run's base model is, if it was moved"                                                   },
        {"names",  &j->arguments.names,  NULL,      "torch|tally",
         "tensor names and order in .safetensors: PyTorch's or a checkpoint's (torch)"                      },
        {"quiet",  NULL,                 &j->quiet, NULL,          "print only errors and warnings"         },
        CLI_LAST_FLAGS(&j->help),
    };

    const tally_status status =
        cli_arguments_read_own(flags, count, arguments, set_run, j);
    if (j->help) {
        fputs(usage, stdout);
        cli_help_flags(stdout, flags);
        return TALLY_OK;
    }
    TALLY_TRY(status);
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
    tally_cache_enable_eviction();
    tally_status status = export_model(model, &j->request);

    for (int level = 0; tally_space_reclaim(status, j->request.path, &level);)
        status = export_model(model, &j->request);
    TALLY_TRY(status);
    print_warning(model);
    if (!j->quiet && j->request.format >= EXPORT_GGUF)
        fprintf(stderr, "exported the %s of step %llu\n",
                j->request.format == EXPORT_PEFT ? "adapter" : "model",
                (unsigned long long)info->step);
    else if (!j->quiet)
        fprintf(stderr, "exported %llu weight%s of step %llu\n",
                (unsigned long long)info->parameters,
                tally_text_plural(info->parameters), (unsigned long long)info->step);
    return TALLY_OK;
}

static tally_status run_locally(const job *j)
{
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
    (void)failure;
    if (j.help || !cli_is_first_rank()) return TALLY_OK;
    return parsed ? parsed : run_locally(&j);
}

const cli_command cli_export = {
    "export", "export a trained model to ONNX, safetensors, GGUF or Hugging Face",
    run_export};
