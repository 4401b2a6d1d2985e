/* model.h — the table of every model. */

#ifndef TALLY_MODEL_MODEL_H
#define TALLY_MODEL_MODEL_H

#include "tally/model.h"

#define MODEL(name) extern const tally_model_ops tally_model_##name;
#include "model/arch/list.def"
#undef MODEL

/* tally_net_add with a spec in printf form, of at most 639 characters. */
tally_status tally_net_addf(tally_net *net, const char *format, ...) TALLY_PRINTF(2, 3);

/* text <- the spec of the same model, with what its files say in their place, where that
 * *fits into `most` bytes.  Fails as those files do. */
tally_status tally_model_hold(const char *spec, char *text, size_t most, bool *fits);

/* *length <- how many tokens a row of text should have for it; 0: it does not mind. */
tally_status tally_model_length(const char *spec, size_t *length);

/* dir[TALLY_PATH_MOST] <- the folder of a model that provides `pretrained`; "" for others. */
tally_status tally_model_folder(const char *spec, char *dir);

/* text <- the spec of the same pretrained model in a folder that has no weights. */
tally_status tally_model_without_weights(const char *spec, const char *dir, char *text,
                                         size_t most);

#endif
