/* fit.c — fits a source of tokens to the model: its sequence length and its tokenizer.
 *
 * Such a source declares "provides tokens", and has the option `length`.  The option for
 * the folder is `tokenizer`, or `pretrained` for a text, where that name chooses a kind. */

#include "base/declaration.h"
#include "base/file.h"
#include "base/option.h"
#include "base/status.h"
#include "base/text.h"
#include "data/text/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Pretrained models have contexts of up to 128k tokens, whose activations no CPU holds. */
enum { PRETRAINED_TEXT_MOST = 512, PRETRAINED_EXAMPLE_MOST = 2048 };

static size_t length_of(const tally_about *about, const void *options)
{
    char text[TALLY_OPTION_TEXT_MOST];

    tally_options_get(about, options, "length", text);
    return (size_t)strtoull(text, NULL, 10);
}

tally_status tally_text_length(const char *data, size_t *length)
{
    const tally_about *about;
    void *options;

    if (!tally_spec_provides(&tally_source_family, data, "tokens"))
        return TALLY_FAIL(OPTION, "data %.300s is not text", data);
    TALLY_TRY(tally_family_open(&tally_source_family, data, &about, &options));
    *length = length_of(about, options);
    if (*length == 0)
        *length = tally_provides(about, NULL, "sequences") ? TALLY_EXAMPLE_LENGTH
                                                           : TALLY_TEXT_LENGTH;
    tally_options_close(about, options);
    return TALLY_OK;
}

/* The value of a text option, or NULL. */
static const char *text_of(const tally_about *about, const void *options,
                           const char *name)
{
    const tally_option *o = tally_options_find(about, name);

    return o ? *(char *const *)((const char *)options + o->offset) : NULL;
}

/* A stored tokenizer path that no longer exists gives way to the model's. */
static tally_status fill_in(const tally_about *about, void *options, size_t length,
                            const char *tokenizer)
{
    const bool examples = tally_provides(about, NULL, "sequences") ||
                          tally_provides(about, NULL, "labeled_texts");
    const size_t most = examples ? PRETRAINED_EXAMPLE_MOST : PRETRAINED_TEXT_MOST;
    const char *key = examples ? "tokenizer" : "pretrained";
    const char *given = text_of(about, options, key);
    char text[32];

    if (tokenizer && !(given && tally_file_exists(given)))
        TALLY_TRY(tally_options_set(about->name, about, options, key, tokenizer));
    if (length_of(about, options) > 0) return TALLY_OK;
    snprintf(text, sizeof text, "%zu", tokenizer && length > most ? most : length);
    return tally_options_set(about->name, about, options, "length", text);
}

static tally_status fit_to(const char *data, size_t length, const char *tokenizer,
                           char *fit, size_t most)
{
    const tally_about *about;
    void *options;
    size_t used = 0;

    TALLY_TRY(tally_family_open(&tally_source_family, data, &about, &options));
    tally_text_append(fit, most, &used, "%s:", about->name);
    tally_status status = fill_in(about, options, length, tokenizer);

    if (!status) status = tally_options_print(about, options, fit + used, most - used);
    tally_options_close(about, options);
    return status;
}

tally_status tally_text_fit(const char *data, const tally_family *models,
                            const char *model, size_t length, char *fit, size_t most)
{
    const tally_about *about;
    void *options;

    if (!tally_text_append(fit, most, &(size_t){0}, "%s", data))
        return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT, "data %.300s is too long", data);
    if (!tally_spec_provides(&tally_source_family, data, "tokens")) return TALLY_OK;
    TALLY_TRY(tally_family_open(models, model, &about, &options));
    const bool provides = tally_provides(about, options, "tokenizer");
    tally_status status = fit_to(
        data, length, provides ? text_of(about, options, "dir") : NULL, fit, most);

    tally_options_close(about, options);
    return status;
}

tally_status tally_text_fit_adapter(const char *data, const char *folder, char *fit,
                                    size_t most)
{
    const tally_about *about;
    void *options;
    tally_status status = TALLY_OK;

    TALLY_TRY(tally_family_open(&tally_source_family, data, &about, &options));
    if (tally_options_find(about, "templates") && !text_of(about, options, "templates"))
        status = tally_options_set(about->name, about, options, "templates", folder);
    if (!status) status = tally_spec_print(about, options, fit, most);
    tally_options_close(about, options);
    return status;
}
