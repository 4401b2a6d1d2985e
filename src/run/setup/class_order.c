/* class_order.c — gives the classes of the data the order of a published head. */

#include "run/setup/class_order.h"

#include "base/file.h"
#include "model/model.h"
#include "model/pretrained/classifier/classifier.h"
#include "run/evaluation.h"

#include <strings.h>

/* Takes a name out of a list, in any letter case, and returns its index; SIZE_MAX if it is absent. */
static size_t take_name(json_t *names, const char *name)
{
    for (size_t i = 0; name && i < json_array_size(names); i++) {
        const char *own = json_string_value(json_array_get(names, i));

        if (!own || strcasecmp(own, name) != 0) continue;
        json_array_set_new(names, i, json_null());
        return i;
    }
    return SIZE_MAX;
}

char *run_order_classes(const tally_source *s, const char *model)
{
    json_auto_t *published = NULL;
    char dir[TALLY_PATH_MOST];
    tally_pretrained_config c;
    tally_classifier o;

    if (!s->schema || !tally_classifier_of(model, &c, &o) || o.head == TALLY_HEAD_NEW ||
        c.backbone.classes != s->classes || tally_model_folder(model, dir) ||
        tally_classifier_schema(&published, dir))
        return NULL;
    json_auto_t *schema = json_loads(s->schema, 0, NULL);
    json_auto_t *wanted = tally_class_names(published, s->classes);
    json_auto_t *names = tally_class_names(schema, s->classes);
    json_t *label = json_object_get(schema, "label");
    json_t *classes =
        label ? json_object_get(label, "words") : json_object_get(schema, "classes");
    json_auto_t *before = json_copy(classes);

    if (json_object_get(schema, "picture") && !json_object_get(schema, "bits"))
        return NULL; /* such as CIFAR, which stores indices */
    for (size_t i = 0; i < s->classes; i++) {
        const size_t k = take_name(names, json_string_value(json_array_get(wanted, i)));

        if (json_array_set(classes, i, json_array_get(before, k)) != 0) return NULL;
    }
    return json_equal(before, classes) ? NULL : json_dumps(schema, JSON_COMPACT);
}
