/* model.c — the family of models. */

#include "model/model.h"

#include "base/declaration.h"
#include "base/file.h"
#include "base/option.h"

static const tally_about *const members[] = {

#define MODEL(name) &tally_model_##name.about,
#include "model/arch/list.def"
#undef MODEL
    NULL,
};

const tally_family tally_model_family = {
    .name = "model",
    .flag = "--model",
    .brief = "the network architecture to train",
    .members = members,
};

tally_status tally_register_model(const tally_model_ops *ops)
{
    return tally_family_register(&tally_model_family, &ops->about);
}

tally_status tally_model_hold(const char *spec, char *text, size_t most, bool *fits)
{
    const tally_about *about;
    void *options;
    tally_status status = TALLY_OK;

    TALLY_TRY(tally_family_open(&tally_model_family, spec, &about, &options));
    const tally_model_ops *ops = (const tally_model_ops *)(const void *)about;
    if (ops->hold) status = ops->hold(options);
    *fits = !status && !tally_spec_print(about, options, text, most);
    tally_options_close(about, options);
    return status;
}

tally_status tally_model_length(const char *spec, size_t *length)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_model_family, spec, &about, &options));
    const tally_model_ops *ops = (const tally_model_ops *)(const void *)about;
    *length = ops->length ? ops->length(options) : 0;
    tally_options_close(about, options);
    return TALLY_OK;
}

tally_status tally_model_folder(const char *spec, char *dir)
{
    const tally_about *about;
    const char *own = NULL;
    void *options;

    TALLY_TRY(tally_family_open(&tally_model_family, spec, &about, &options));
    if (tally_provides(about, options, "pretrained"))
        own = *(char **)((char *)options + tally_options_find(about, "dir")->offset);
    tally_status status = tally_path(dir, "%s", own ? own : "");

    tally_options_close(about, options);
    return status;
}

tally_status tally_model_without_weights(const char *spec, const char *dir, char *text,
                                         size_t most)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_model_family, spec, &about, &options));
    tally_status status = tally_options_set(about->name, about, options, "dir", dir);

    if (!status)
        status = tally_options_set(about->name, about, options, "init", "random");
    if (!status && tally_spec_print(about, options, text, most))
        status = TALLY_FAIL(OPTION, "the path %.64s... is too long", dir);
    tally_options_close(about, options);
    return status;
}
