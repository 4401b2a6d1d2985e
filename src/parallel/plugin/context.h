/* context.h — what a plug-in learns of the run that uses it.  All functions are local. */

#ifndef TALLY_PARALLEL_PLUGIN_CONTEXT_H
#define TALLY_PARALLEL_PLUGIN_CONTEXT_H

#include "tally/aggregate.h"
#include "tally/codec.h"
#include "tally/comm.h"

#include "base/family.h"

typedef struct plugin_context {
    /* Objects with the same owner share a copy of the plug-in's module, and are saved together
     * (state.h).  An object without a context has a copy of its own. */
    const void *owner;
    const tally_comm *comm;
    const tally_layout *layout; /* NULL: the values are not those of tensors */
} plugin_context;

/* Call these right after opening; they ignore built-in components.
 * The role names the object in its owner's saved state. */
tally_status plugin_attach_codec(tally_codec *k, const char *role,
                                 plugin_context context);
tally_status plugin_attach_aggregate(tally_aggregate *a, plugin_context context);

/* tally_codec_decode for a message that may be from another rank. */
tally_status plugin_decode_from(int sender, tally_codec *k, tally_piece piece,
                                const void *bytes, size_t size, tally_real *v);

/* Whether a compressor or an aggregation rule is a registered one that can open an instance. */
bool plugin_may_have_state(const tally_family *family, const char *spec);

#endif
