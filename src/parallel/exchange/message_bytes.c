/* message_bytes.c — the size of a compressed message, for the cost of any method that sends one. */

#include "tally/codec.h"

#include "parallel/exchange/cost.h"

tally_status exchange_message_bytes(const char *codec, size_t values, double *bytes)
{
    tally_codec k = {0};
    const tally_status status = tally_codec_open(&k, codec, 1, 0, 0);

    *bytes = status ? 0 : (double)tally_codec_bound(&k, values);
    tally_codec_close(&k);
    return status;
}
