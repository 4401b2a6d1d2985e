/* adapter_folder.c — what the folder of a PEFT adapter says besides its weights. */

#include "model/pretrained/hub/adapter_folder.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/system/directory.h"
#include "data/json.h"
#include "data/text/tokenizer/settings.h"
#include "model/pretrained/hub/hub.h"
#include "model/tuning/adapter.h"
#include "model/weights/model_links.h"
#include "model/weights/weight_files.h"

static const char config_name[] = "adapter_config.json";

bool tally_is_adapter_folder(const char *path)
{
    return *path && !tally_pretrained_is_folder(path) &&
           tally_exists_in(path, config_name);
}

/* A folder that cannot be read counts, so that its reader reports it. */
bool tally_adapter_has_templates(const char *folder)
{
    json_auto_t *settings = NULL;

    return tally_tokenizer_settings_read(&settings, folder) != TALLY_OK ||
           json_object_get(settings, "chat_template");
}

tally_status tally_adapter_folder(const char *spec, char folder[TALLY_PATH_MOST])
{
    const tally_about *about;
    void *options;

    *folder = '\0';
    if (!tally_spec_member(&tally_adapter_family, spec)) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_adapter_family, spec, &about, &options));
    const tally_option *init = tally_options_find(about, "init");
    const tally_status status =
        init ? tally_option_print(init, options, folder, TALLY_PATH_MOST) : TALLY_OK;

    tally_options_close(about, options);
    return status;
}

/* An adapter that Tally has exported has the hash of its base model. */
static void follow_link(const char *folder, char base[TALLY_PATH_MOST])
{
    char path[TALLY_PATH_MOST];
    tally_weight_files w = {0};

    if (tally_path(path, "%s/adapter_model.safetensors", folder) ||
        tally_weight_files_read(&w, path))
        tally_error_clear();
    else
        model_link_follow(tally_safetensors_metadata(&w.files->tensors, "base_hash"),
                          base);
    tally_weight_files_close(&w);
}

tally_status tally_adapter_find_base(const char *folder, char dir[TALLY_PATH_MOST])
{
    char path[TALLY_PATH_MOST];
    json_auto_t *config = NULL;

    TALLY_TRY(tally_path(path, "%s/%s", folder, config_name));
    TALLY_TRY(tally_json_read(path, 0, &config));
    const char *base = tally_json_text_at(config, "base_model_name_or_path"),
               *revision = tally_json_text_at(config, "revision");

    if (tally_file_exists(base)) revision = "";
    TALLY_TRY(tally_path(path, "%s%s%s", base, *revision ? "@" : "", revision));
    if (!*revision) follow_link(folder, path);
    TALLY_TRY(tally_hub_find(path, dir));
    if (*base && tally_file_exists(dir)) return TALLY_OK;
    return TALLY_FAIL(
        FILE,
        "%s holds a PEFT adapter, whose base model \"%s\" is not there; name that "
        "model instead, and give this folder to --adapter",
        folder, base);
}
