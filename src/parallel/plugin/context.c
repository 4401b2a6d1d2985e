/* context.c — what a plug-in learns of the run that uses it. */

#include "parallel/plugin/context.h"

#include "base/declaration.h"
#include "parallel/plugin/instance.h"

/* An argument of the running decode, for which the public signature has no parameter. */
static thread_local int current_sender = -1;

tally_status plugin_decode_from(int sender, tally_codec *k, tally_piece piece,
                                const void *bytes, size_t size, tally_real *v)
{
    current_sender = sender;
    const tally_status status = tally_codec_decode(k, piece, bytes, size, v);

    current_sender = -1;
    return status;
}

int tally_plugin_sender(const tally_plugin_instance *p)
{
    return p->owner && current_sender >= 0 ? current_sender : p->rank;
}

int tally_plugin_ranks(const tally_plugin_instance *p)
{
    return p->ranks;
}

const tally_layout *tally_plugin_layout(const tally_plugin_instance *p)
{
    return p->layout;
}

bool plugin_may_have_state(const tally_family *family, const char *spec)
{
    const tally_about *member = tally_spec_member(family, spec);

    if (!member || tally_family_has_built_in(family, member->name)) return false;
    return family == &tally_codec_family
               ? ((const tally_codec_ops *)member)->open != NULL
               : ((const tally_aggregate_ops *)member)->open != NULL;
}
