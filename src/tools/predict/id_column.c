/* id_column.c — input that is not a table, presented as a table of one column: the number
 * of each sample, or the name of its file. */

#include "base/allocation.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <string.h>

static json_t *class_indices(size_t classes)
{
    json_t *words = json_array();

    for (size_t i = 0; i < classes; i++)
        json_array_append_new(words, json_integer((json_int_t)i));
    return words;
}

static tally_status name_classes(predict_input *r, const json_t *schema,
                                 const char *column)
{
    json_auto_t *words = json_incref(json_object_get(schema, "classes"));

    if (!words) words = class_indices(r->source.classes);
    json_t *target = json_object_get(schema, "label");
    json_t *label = target ? json_incref(target)
                           : json_pack("{s:s, s:i, s:i, s:i}", "name", "", "from", 0,
                                       "by", 1, "empty", 0);
    if (r->source.classes > 1)
        json_object_set(label, "words", words); /* else regression */
    json_auto_t *json =
        json_pack("{s:o, s:[{s:s, s:i, s:i, s:i}]}", "label", label, "columns", "name",
                  column, "from", 0, "by", 1, "empty", 0);
    TALLY_SCOPED char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the classes");
    return tally_schema_parse(&r->schema, text);
}

tally_status predict_id_column_open(predict_id_column *p, predict_input *r,
                                    const json_t *schema, const char *column)
{
    TALLY_TRY(name_classes(r, schema, column));
    p->names[0] = r->schema.column[0].name;
    p->form =
        (tally_dialect){.separator = ',', .point = '.', .columns = 1, .name = p->names};
    p->cells = (tally_records){.count = 1, .cell = &p->cell};
    r->form = &p->form;
    r->cells = &p->cells;
    return TALLY_OK;
}

void predict_id_column_set(predict_id_column *p, const char *text)
{
    memset(p->text, 0, sizeof p->text);
    snprintf(p->text, 4096, "%s", text);
    p->cell = (tally_cell){.at = p->text, .n = (uint32_t)strlen(p->text)};
}
