/* table_rows.c — what the exchange of a model's dense layers implies for the rows of its table. */

#include "base/declaration.h"
#include "parallel/exchange/gather.h"

#include <math.h>

bool tally_exchange_suits_rows(const char *spec)
{
    const tally_about *about;
    void *options;

    if (tally_family_open(&tally_exchange_family, spec, &about, &options)) {
        tally_error_clear();
        return false;
    }
    const bool suits = tally_provides(about, options, "row_exchange");

    tally_options_close(about, options);
    return suits;
}

/* The state is then that of an exchange of the whole table, so a checkpoint suits both. */
tally_status tally_exchange_keep_table_state(tally_exchange *x,
                                             const tally_layout *model)
{
    return x->ops == &tally_exchange_gather ? gather_open_state(x, model) : TALLY_OK;
}

/* The residual of a row's sum would wait for the row's next use, so back=auto has none. */
static const char *sum_codec_of(gather g, const char *codec)
{
    char unused[REPLY_SPEC_MAX];

    if (g.back == AUTO_BACK) g.back = UNBIASED;
    const char *spec = gather_reply_spec(&g, codec, "mean", unused);

    return tally_spec_provides(&tally_codec_family, spec, "uncompressed") ? NULL : spec;
}

/* Ranks have different rows, so form=sum applies only to the dense layers. */
row_compression tally_exchange_row_compression(const tally_exchange *x)
{
    if (x->ops != &tally_exchange_gather) return (row_compression){0};
    const gather *g = x->options;
    const gather_state *o = x->inner; /* NULL in the cost model */

    return (row_compression){.codec = x->codec,
                             .plugin_owner = x,
                             .sum_codec = sum_codec_of(*g, x->codec),
                             .hops = g->form == ALL       ? ROW_ONE_HOP
                                     : g->form == SHARDED ? ROW_TWO_HOPS
                                                          : ROW_HOPS_AUTO,
                             .seed = x->seed,
                             .warmup = g->warmup,
                             .error = o && o->error ? o->error - o->table_length : NULL,
                             .owner_error = o && o->owner && o->owner != o->error
                                                ? o->owner - o->table_length
                                                : NULL,
                             .decay = isnan(g->decay) ? 1 : g->decay,
                             .is_unscaled = g->memory == GRADIENT};
}
