/* option.h — the options of a layer by name, for code outside the layer's own file. */

#ifndef TALLY_MODEL_LAYER_OPTION_H
#define TALLY_MODEL_LAYER_OPTION_H

#include "tally/model.h"

#include "base/option.h"

#include <assert.h>
#include <string.h>

static inline bool tally_layer_is(const tally_layer *l, const char *kind)
{
    return strcmp(l->ops->about.name, kind) == 0;
}

/* The value of an option that this kind of layer has, of the type in its table. */
static inline const void *tally_layer_option(const tally_layer *l, const char *name)
{
    const tally_option *o = tally_options_find(&l->ops->about, name);

    assert(o);
    return (const char *)l->options + o->offset;
}

/* The number of groups of a group_norm layer, where 0 means the most up to 8 that divide
 * the channels. */
static inline size_t tally_group_norm_groups(const tally_layer *l)
{
    size_t groups = (size_t) * (const uint64_t *)tally_layer_option(l, "groups");

    for (size_t most = 8; groups == 0; most--)
        if (l->from.size[l->from.count - 1] % most == 0) groups = most;
    return groups;
}

#endif
