/* kv_cache.h — a net of texts that reads token by token, and remembers those before. */

#ifndef TALLY_MODEL_KV_CACHE_H
#define TALLY_MODEL_KV_CACHE_H

#include "tally/model.h"

typedef struct tally_token_reader tally_token_reader;

/* r <- the net f, which is borrowed until r is closed.  TALLY_UNSUPPORTED where places see
 * each other by another layer than attention. */
tally_status tally_token_reader_open(tally_token_reader **r, const tally_objective *f);

/* z <- what f says comes after the token at `place`: f->source->classes values.  The tokens
 * at [0, place) were read before this one, one by one. */
tally_status tally_token_reader_read(tally_token_reader *r, const tally_real *w,
                                     size_t place, uint32_t token, tally_real *z);

void tally_token_reader_close(tally_token_reader *r);

#endif
