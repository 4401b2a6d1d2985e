/* base_model.c — checks that a run is given the pretrained model that it was trained with. */

#include "run/weights/base_model.h"

#include "model/model.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

tally_status tally_base_model_find(const tally_config *o)
{
    char dir[TALLY_PATH_MOST];

    if (!o->base_hash) return TALLY_OK;
    TALLY_TRY(tally_model_folder(o->model, dir));
    if (!dir[0] || tally_file_exists(dir)) return TALLY_OK;
    return TALLY_FAIL(
        FILE,
        "the base model of this run is not in %s; if it was moved, give its "
        "folder with --model DIR",
        dir);
}

tally_status tally_base_model_check(const tally_objective *f, const char *recorded,
                                    char hash[TALLY_BASE_HASH_MOST])
{
    const tally_net *net = tally_net_of(f);
    const tally_pretrained *base = net ? net->pretrained : NULL;

    hash[0] = '\0';
    if (!base || base->files.count == 0)
        return recorded
                   ? TALLY_FAIL(OPTION,
                                "base_hash %s is that of a pretrained model, and this "
                                "run has none",
                                recorded)
                   : TALLY_OK;
    snprintf(hash, TALLY_BASE_HASH_MOST, "%016" PRIx64, tally_pretrained_hash(base));
    if (!recorded || strcmp(recorded, hash) == 0) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "%s is not the base model of this run: its weights and config have "
        "the hash %s, expected %s; give the original model with --model DIR",
        base->dir, hash, recorded);
}
