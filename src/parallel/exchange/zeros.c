/* zeros.c — which exchanges fill in zeros, and so need a zero mask in a program's loop. */

#include "base/declaration.h"
#include "parallel/exchange/exchange.h"

bool exchange_fills_zeros(const tally_exchange *x)
{
    if (x->ops->codes)
        return x->codec &&
               tally_spec_provides(&tally_codec_family, x->codec, "scaled_signs");
    return vote_leaves_zeros_open(x) || x->ops == &tally_exchange_powersgd;
}
