/* columns.c — renames and removes the keys of a record, as the options columns and ignore say.
 *
 * A mapped key that decides the kind of an example replaces all other such keys, so
 * messages=chosen makes chats of preference pairs. */

#include "data/jsonl/columns.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/jsonl/keys.h"

#include <string.h>

typedef enum key_use { DECIDES, REQUIRED, OPTIONAL, OF_MESSAGES } key_use;

static const struct {
    const char *name;
    key_use use;
} keys[] = {
    {"text",                 DECIDES    },
    {"messages",             DECIDES    },
    {"conversations",        DECIDES    },
    {"prompt",               REQUIRED   },
    {"completion",           DECIDES    },
    {"instruction",          REQUIRED   },
    {"input",                OPTIONAL   },
    {"output",               DECIDES    },
    {"chosen",               REQUIRED   },
    {"rejected",             REQUIRED   },
    {"system",               OPTIONAL   },
    {"tools",                OPTIONAL   },
    {"documents",            OPTIONAL   },
    {"chat_template_kwargs", OPTIONAL   },
    {"role",                 OF_MESSAGES},
    {"content",              OF_MESSAGES}
};

enum { KEYS = sizeof keys / sizeof *keys };

static size_t find_key(const char *name)
{
    size_t i = 0;

    while (i < KEYS && strcmp(keys[i].name, name) != 0)
        i++;
    return i;
}

static tally_status refuse_key(const char *key, const char *column)
{
    char names[256] = "";
    size_t used = 0;

    if (column && find_key(column) < KEYS)
        return TALLY_FAIL(OPTION,
                          "data jsonl: columns has the key before its column; write "
                          "%s=%.60s",
                          column, key);
    for (size_t i = 0; i < KEYS; i++)
        tally_text_append(names, sizeof names, &used, "%s%s", i ? ", " : "",
                          keys[i].name);
    return TALLY_FAIL(
        OPTION,
        "data jsonl: \"%.60s\" in columns is not KEY=COLUMN with one of the "
        "keys %s",
        key, names);
}

/* As strsep, but only "key=" begins a pair, so a column's name may contain + and commas. */
static char *take_pair(char **rest)
{
    char *pair = *rest, *end = pair;

    while (end && (end = strpbrk(end, "+,")) &&
           end[1 + strcspn(end + 1, "+,= ")] != '=')
        end++;
    if (end) *end++ = '\0';
    *rest = end;
    return pair;
}

tally_status tally_columns_open(tally_columns *c, const char *columns,
                                const char *ignore)
{
    TALLY_SCOPED_ARENA arena = {0};
    char *pairs = tally_arena_adopt(&arena, strdup(columns ? columns : ""));
    char *names = tally_arena_adopt(&arena, strdup(ignore ? ignore : ""));

    *c = (tally_columns){json_object(), json_object(), json_object()};
    if (!pairs || !names || !c->from || !c->ignored || !c->unseen)
        return TALLY_FAIL(MEMORY, "no memory for the names of columns");
    for (char *rest = ignore ? names : NULL, *name; (name = strsep(&rest, "+,"));)
        json_object_set_new(c->ignored, name, json_true());
    for (char *rest = columns ? pairs : NULL, *key; (key = take_pair(&rest));) {
        char *column = strchr(key, '=');

        if (column) *column++ = '\0';
        if (!column || find_key(key) == KEYS ||
            json_object_set_new(c->from, key, json_string(column)) != 0)
            return refuse_key(key, column);
        json_object_set_new(c->unseen, column, json_true());
    }
    return TALLY_OK;
}

void tally_columns_close(tally_columns *c)
{
    json_decref(c->from);
    json_decref(c->ignored);
    json_decref(c->unseen);
    *c = (tally_columns){0};
}

/* All values are taken before any is set, so that two columns can be swapped. */
static tally_status rename_keys(tally_columns *c, json_t *object, bool is_message)
{
    json_auto_t *taken = json_object();
    char found[TALLY_KEY_LIST_MAX];

    for (size_t i = 0; i < KEYS; i++) {
        const char *column = json_string_value(json_object_get(c->from, keys[i].name));

        if (!column || (keys[i].use == OF_MESSAGES) != is_message) continue;
        json_t *value = json_object_get(object, column);

        if (value) json_object_del(c->unseen, column);
        if (!value && keys[i].use < OPTIONAL)
            return TALLY_FAIL(FORMAT, "there is no column \"%.60s\" for %s; found %s",
                              column, keys[i].name, tally_keys_list(object, found));
        if (value || !is_message)
            json_object_set(taken, keys[i].name, value ? value : json_null());
    }
    for (size_t i = 0; i < KEYS; i++)
        if (json_object_get(taken, keys[i].name))
            json_object_del(object,
                            json_string_value(json_object_get(c->from, keys[i].name)));
    return json_object_update(object, taken) == 0
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory to rename a column");
}

static void remove_other_kinds(const tally_columns *c, json_t *record)
{
    bool decides = false;

    for (size_t i = 0; i < KEYS; i++)
        decides |= keys[i].use == DECIDES && json_object_get(c->from, keys[i].name);
    for (size_t i = 0; decides && i < KEYS; i++)
        if ((keys[i].use == DECIDES || strcmp(keys[i].name, "chosen") == 0 ||
             strcmp(keys[i].name, "rejected") == 0) &&
            !json_object_get(c->from, keys[i].name))
            json_object_del(record, keys[i].name);
}

tally_status tally_columns_apply(tally_columns *c, json_t *record)
{
    const char *key;
    json_t *value;

    json_object_foreach(c->ignored, key, value)
    {
        json_object_del(record, key);
    }
    if (json_object_size(c->from) == 0) return TALLY_OK;
    TALLY_TRY(rename_keys(c, record, false));
    remove_other_kinds(c, record);
    json_object_foreach(record, key, value)
    {
        for (size_t i = 0; i < json_array_size(value) && find_key(key) < KEYS; i++)
            if (json_is_object(json_array_get(value, i)) && strcmp(key, "tools") != 0 &&
                strcmp(key, "documents") != 0)
                TALLY_TRY(rename_keys(c, json_array_get(value, i), true));
    }
    return TALLY_OK;
}

tally_status tally_columns_check(const tally_columns *c, const char *path)
{
    if (json_object_size(c->unseen) == 0) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s has no column \"%.60s\", which --data.columns names",
                      path, json_object_iter_key(json_object_iter(c->unseen)));
}
