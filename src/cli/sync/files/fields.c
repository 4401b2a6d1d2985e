/* fields.c — lines "NAME VALUE", with escapes in the value. */

#include "cli/sync/files/fields.h"

#include "cli/sync/files/manifest.h"

#include <stdlib.h>
#include <string.h>

void fields_print(tally_strbuf *text, const char *name, const char *value)
{
    tally_strbuf_add_text(text, name);
    tally_strbuf_add_text(text, " ");
    sync_escape(text, value);
    tally_strbuf_add_text(text, "\n");
}

void fields_add_line(json_t *fields, char *line)
{
    const char *name = strsep(&line, " ");

    if (!line) return;
    if (!json_object_get(fields, name)) json_object_set_new(fields, name, json_array());
    json_array_append_new(json_object_get(fields, name),
                          json_string_nocheck(sync_unescape(line)));
}

tally_status fields_read(json_t **fields, const char *path)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &n));
    json_decref(*fields);
    *fields = json_object();
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) && rest;)
        fields_add_line(*fields, line);
    return TALLY_OK;
}

tally_status fields_write(json_t *fields, const char *path)
{
    TALLY_SCOPED_STRBUF text = {0};

    for (void *at = json_object_iter(fields); at;
         at = json_object_iter_next(fields, at)) {
        const char *name = json_object_iter_key(at), *value;

        for (size_t i = 0; (value = fields_at(fields, name, i)); i++)
            fields_print(&text, name, value);
    }
    TALLY_TRY(tally_strbuf_status(&text));
    return tally_file_replace(path, tally_strbuf_text(&text).at, text.n);
}

const char *fields_at(const json_t *fields, const char *name, size_t i)
{
    return json_string_value(json_array_get(json_object_get(fields, name), i));
}

const char *fields_last(const json_t *fields, const char *name)
{
    const char *last =
        fields_at(fields, name, json_array_size(json_object_get(fields, name)) - 1);

    return last ? last : "";
}

uint64_t fields_number(const json_t *fields, const char *name)
{
    return strtoull(fields_last(fields, name), NULL, 10);
}

bool fields_have(const json_t *fields, const char *name, const char *value)
{
    const char *each;

    for (size_t i = 0; (each = fields_at(fields, name, i)); i++)
        if (strcmp(each, value) == 0) return true;
    return false;
}
