/* parse.c — reads a list of shares. */

#include "base/shares/shares.h"
#include "base/text.h"

#include <string.h>

static const double min_share = 1e-9, max_share = 1e12;

size_t tally_shares_parse(const char *text, double *values)
{
    for (size_t count = 0;; count++) {
        const size_t length = strcspn(text, "x");
        char number[32] = "";
        double value;

        if (length >= sizeof number) return 0;
        memcpy(number, text, length);
        if (!tally_text_real(number, &value) ||
            !(value >= min_share && value <= max_share))
            return 0;
        if (values) values[count] = value;
        if (!text[length]) return count + 1;
        text += length + 1;
    }
}
