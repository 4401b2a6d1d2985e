/* base_model.c — finds the pretrained model of a run, and checks it. */

#include "run/weights/base_model.h"

#include "base/option.h"
#include "data/text/text.h"
#include "model/model.h"
#include "model/net.h"
#include "model/pretrained/hub/adapter_folder.h"
#include "model/pretrained/hub/hub.h"
#include "model/pretrained/pretrained.h"
#include "model/weights/model_links.h"
#include "run/config/config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_base_model_set(tally_run *run, const char *key, const char *value)
{
    char spec[TALLY_SPEC_MOST];
    const tally_about *about;
    void *options;

    TALLY_TRY(
        tally_family_open(&tally_model_family, run->options->model, &about, &options));
    tally_status status = tally_options_set(about->name, about, options, key, value);

    if (!status) status = tally_spec_print(about, options, spec, sizeof spec);
    tally_options_close(about, options);
    return status ? status : tally_settings_record(run->config, "model", spec);
}

static tally_status use_templates_of_adapter(tally_run *run)
{
    char folder[TALLY_PATH_MOST], data[TALLY_SPEC_MOST];

    TALLY_TRY(tally_adapter_folder(run->options->adapter, folder));
    if (!*folder || run->resume || run->options->start ||
        !tally_adapter_has_templates(folder))
        return TALLY_OK;
    TALLY_TRY(tally_text_fit_adapter(run->options->data, folder, data, sizeof data));
    return tally_settings_record(run->config, "data", data);
}

tally_status tally_base_model_find(tally_run *run)
{
    char given[TALLY_PATH_MOST], recalled[TALLY_PATH_MOST], dir[TALLY_PATH_MOST];

    TALLY_TRY(tally_model_folder(run->options->model, given));
    if (!*given) return TALLY_OK;
    TALLY_TRY(tally_path(recalled, "%s", given));
    model_link_follow(run->options->base_hash, recalled);
    TALLY_TRY(tally_hub_find(recalled, dir));
    if (strcmp(given, dir) != 0) TALLY_TRY(tally_base_model_set(run, "dir", dir));
    if (!run->options->base_hash || tally_file_exists(dir))
        return use_templates_of_adapter(run);
    return TALLY_FAIL(
        FILE,
        "the base model of this run is not in %s; if it was moved, give its "
        "folder with --model DIR",
        dir);
}

tally_status tally_base_model_check(const tally_objective *f, const char *recorded,
                                    char hash[TALLY_BASE_HASH_MOST])
{
    const tally_net *net = tally_net_of(f);
    const tally_pretrained *base = net ? net->pretrained : NULL;

    hash[0] = '\0';
    if (!base || base->files.count == 0)
        return recorded
                   ? TALLY_FAIL(OPTION,
                                "base_hash %s is that of a pretrained model, and this "
                                "run has none",
                                recorded)
                   : TALLY_OK;
    const uint64_t found = tally_pretrained_hash(base);

    snprintf(hash, TALLY_BASE_HASH_MOST, "%016" PRIx64, found);
    if (!recorded || strcmp(recorded, hash) == 0) return TALLY_OK;
    const char *type =
        tally_pretrained_quantization_for(base, found, strtoull(recorded, NULL, 16));

    if (type)
        return TALLY_FAIL(MISMATCH,
                          "this run has trained on %s with another quantization; give "
                          "--quantize %s",
                          base->dir, type);
    return TALLY_FAIL(
        MISMATCH,
        "%s is not the base model of this run: its weights and config have "
        "the hash %s, expected %s; give the original model with --model DIR",
        base->dir, hash, recorded);
}
