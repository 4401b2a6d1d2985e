/* names.c — from what a user types to the names that settings are stored under. */

#include "run/config/names.h"

#include "base/declaration.h"
#include "base/file.h"
#include "base/text.h"
#include "data/detect.h"
#include "model/pretrained/pretrained.h"
#include "model/tuning/adapter.h"
#include "run/config/players.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const char *tally_config_field(const char *typed, char field[TALLY_LABEL_MOST])
{
    char head[TALLY_LABEL_MOST];
    size_t length = strcspn(typed, ".");

    snprintf(head, sizeof head, "%.*s", (int)length, typed);
    snprintf(field, TALLY_LABEL_MOST, "%s%s",
             tally_alias_resolve(TALLY_ALIAS_FLAG, NULL, head), typed + length);
    for (char *p = field; *p; p++)
        if (*p == '-') *p = '_';
    return field;
}

bool tally_config_field_is_of(const char *field, const char *options)
{
    const tally_clause list = {
        .words = {options, strlen(options)}
    };

    return tally_clause_has(&list, (tally_substring){field, strcspn(field, ".")});
}

const char *tally_config_canonical(char field[TALLY_LABEL_MOST], const char *value,
                                   char buffer[TALLY_SPEC_MOST])
{
    const tally_family *family = tally_settings_family(field);
    const tally_about *member = family ? tally_spec_member(family, value) : NULL;
    double norm;

    if (family == &tally_codec_family && !member &&
        tally_spec_member(&tally_exchange_family, value))
        snprintf(field, TALLY_LABEL_MOST, "exchange");
    if (family == &tally_clip_family && tally_text_real(value, &norm)) {
        snprintf(buffer, TALLY_SPEC_MOST, "norm:max=%s", value);
        return norm < 0 || norm > 0 ? buffer : "none";
    }
    if (!member) return value;
    int length = snprintf(buffer, TALLY_SPEC_MOST, "%s%s", member->name,
                          value + strcspn(value, ":"));
    return length < TALLY_SPEC_MOST ? buffer : value;
}

tally_status tally_config_detect_model(const char **model, char spec[TALLY_SPEC_MOST])
{
    const char *dir = *model;

    if (tally_spec_member(&tally_model_family, dir)) return TALLY_OK;
    if (access(dir, F_OK) != 0 &&
        (!strpbrk(dir, "./") || strchr(dir, ':') || tally_players_model(dir) != dir))
        return TALLY_OK;
    *model = spec;
    return tally_pretrained_spec(dir, spec, TALLY_SPEC_MOST);
}

const char *tally_config_detect_adapter(const char *adapter, char spec[TALLY_SPEC_MOST])
{
    const bool quoted = strchr(adapter, ',') != NULL;

    if (tally_spec_member(&tally_adapter_family, adapter) ||
        strcmp(adapter, "none") == 0 || access(adapter, F_OK) != 0)
        return adapter;
    const int n = snprintf(spec, TALLY_SPEC_MOST, "lora:init=%s%s%s", quoted ? "(" : "",
                           adapter, quoted ? ")" : "");
    return n < TALLY_SPEC_MOST ? spec : adapter;
}

bool tally_config_is_path(const char *data)
{
    if (tally_spec_member(&tally_source_family, data)) return false;
    return access(data, F_OK) == 0 || (strpbrk(data, "./") && !strchr(data, ':'));
}

static tally_data_hint find_hint(const settings *s)
{
    const setting *tokens = tally_settings_winner(s, "data.tokens");

    if (tally_settings_winner(s, "data.label") ||
        tally_settings_winner(s, "data.target"))
        return TALLY_HINT_TABLE;
    if (!tokens) tokens = tally_settings_winner(s, "data.tokenizer");
    return tokens && strcmp(tokens->value, "bytes") == 0 ? TALLY_HINT_BYTES
                                                         : TALLY_HINT_NONE;
}

tally_status tally_config_detect_data(settings *s)
{
    const setting *data = tally_settings_winner(s, "data");
    char spec[2 * TALLY_PATH_MOST];

    if (!data || !tally_config_is_path(data->value)) return TALLY_OK;
    if (access(data->value, F_OK) != 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", data->value, strerror(errno));
    TALLY_TRY(tally_source_detect(data->value, find_hint(s), spec, sizeof spec));
    const char *copy = tally_settings_keep(s, spec);

    if (copy) s->at[data - s->at].value = copy;
    return tally_arena_check(&s->texts, "option data");
}
