/* label.c — the label of a shard reader's current sample. */

#include "data/image/shards/label.h"

#include "base/allocation.h"

#include <string.h>
#include <strings.h>

bool tally_shard_is_label(const tally_shard_reader *r, const char *name)
{
    static const char *const usual[] = {"cls", "label", "labels", "class"};

    if (r->label_name) return strcmp(name, r->label_name) == 0;
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (strcasecmp(name, usual[i]) == 0) return true;
    return false;
}

void tally_shard_set_label(tally_shard_reader *r, tally_passage text)
{
    while (text.n && strchr(" \t\r\n", text.at[text.n - 1]))
        text.n--;
    r->label.n = 0;
    tally_strbuf_add(&r->label, text.at, text.n);
}

tally_status tally_shard_set_json_label(tally_shard_reader *r, const json_t *value)
{
    if (!value || json_is_null(value)) return TALLY_OK;
    if (json_is_array(value) || json_is_object(value))
        return TALLY_FAIL(FORMAT,
                          "%s: the label of %s has several values, expected one",
                          r->path, r->name);
    TALLY_SCOPED char *text = json_dumps(value, TALLY_CELL_JSON_FLAGS);

    tally_shard_set_label(
        r, tally_passage_of(json_is_string(value) ? json_string_value(value) : text));
    return TALLY_OK;
}
