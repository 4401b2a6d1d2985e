/* builder.c — adds the layers of a published classifier, and names their modules. */

#include "model/pretrained/classifier/builder.h"

#include "base/text.h"
#include "model/net.h"

#include <stdarg.h>
#include <stdio.h>

enum { MAX_SPEC = 512 };

void tally_build_in(tally_builder *k, tally_tensor_place place, const char *format, ...)
{
    va_list arguments;

    if (place == TALLY_IN_HEAD && k->place != place) k->head = k->net->count;
    k->place = place;
    va_start(arguments, format);
    vsnprintf(k->scope, sizeof k->scope, format, arguments);
    va_end(arguments);
}

tally_layer_name tally_build_last(const tally_builder *k)
{
    tally_layer_name name = {""};

    if (k->net->count)
        snprintf(name.text, sizeof name.text, "%s",
                 k->net->layers[k->net->count - 1].name);
    return name;
}

tally_layer_name tally_build(tally_builder *k, const char *modules, const char *format,
                             ...)
{
    char spec[MAX_SPEC];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(spec, sizeof spec, format, arguments);
    va_end(arguments);
    if (!k->status) k->status = tally_net_add(k->net, spec);
    if (!k->status && k->added) k->status = k->added(k, modules);
    return tally_build_last(k);
}

void tally_build_dropout(tally_builder *k, double rate)
{
    if (rate > 0) tally_build(k, "", "dropout:rate=%.17g", rate);
}

void tally_build_normalization(tally_builder *k)
{
    const tally_preprocessing *p = &k->b.preprocessing;
    char lists[2][MAX_SPEC / 4] = {""};
    size_t used[2] = {0};

    for (size_t i = 0; i < 2 * k->b.channels; i++)
        tally_text_append(lists[i % 2], sizeof *lists, &used[i % 2], "%s%.17g",
                          i < 2 ? "" : "+", (i % 2 ? p->deviation : p->mean)[i / 2]);
    tally_build(k, "", "normalize:mean=%s,deviation=%s", lists[0], lists[1]);
}
