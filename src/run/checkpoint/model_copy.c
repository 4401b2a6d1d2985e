/* model_copy.c — OUT/model: the config and the tokenizer of a run's pretrained model.
 *
 * A run that trains all weights has them in its checkpoints.  With this copy it needs nothing
 * else of the model's folder, and can be moved to a machine that lacks it. */

#include "run/checkpoint/model_copy.h"

#include "base/declaration.h"
#include "base/system/directory.h"
#include "data/text/tokenizer/files.h"
#include "model/model.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"
#include "run/checkpoint/rewind/location.h"

#include <string.h>

/* config.json comes last, so a copy that has it is complete. */
tally_status tally_model_copy_write(const tally_objective *f, const char *out)
{
    const tally_net *net = tally_net_of(f);
    char to[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;

    if (!net || !net->pretrained || net->tuning ||
        location_has_foreign_model(out, &status) || status)
        return status;
    const char *from = net->pretrained->dir;

    TALLY_TRY(tally_path(to, "%s/model", out));
    TALLY_TRY(tally_directory_make(to));
    TALLY_TRY(tally_tokenizer_files_copy(from, to));
    TALLY_TRY(tally_directory_copy_file(from, to, "generation_config.json"));
    TALLY_TRY(tally_directory_copy_file(from, to, "preprocessor_config.json"));
    return tally_directory_copy_file(from, to, "config.json");
}

static bool is_off(const json_t *options, const char *name)
{
    const char *value = json_string_value(json_object_get(options, name));

    return !value || strcmp(value, "none") == 0;
}

tally_status tally_model_copy_use(json_t *description, const char *path)
{
    json_t *options = json_object_get(description, "options");
    const char *model = json_string_value(json_object_get(options, "model"));
    char dir[TALLY_PATH_MOST], spec[2 * TALLY_PATH_MOST];

    if (!model || !tally_spec_provides(&tally_model_family, model, "pretrained") ||
        !is_off(options, "adapter") || !is_off(options, "freeze"))
        return TALLY_OK;
    TALLY_TRY(tally_model_folder(model, dir));
    if (tally_pretrained_is_folder(dir)) return TALLY_OK;
    for (int up = 0; up <= 3 && !tally_pretrained_is_folder(dir); up++)
        TALLY_TRY(tally_path(dir, "%s/%.*smodel", path, 3 * up, "../../../"));
    if (!tally_pretrained_is_folder(dir)) return TALLY_OK;
    TALLY_TRY(tally_model_without_weights(model, dir, spec, sizeof spec));
    json_object_del(options, "base_hash");
    if (json_object_set_new(options, "model", json_string(spec)) == 0) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "the path %s is not UTF-8", dir);
}
