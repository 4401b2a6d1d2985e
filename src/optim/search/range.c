/* range.c — values of an option, as positions in [0, 1) and as text. */

#include "optim/search/range.h"

#include "base/option.h"
#include "base/text.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

static const double log_scale_ratio =
    100; /* a larger high / low is searched on a log scale */

/* ---- reading ---- */

static tally_status read_choices(tally_range *r, const char *text)
{
    size_t length;

    snprintf(r->words, sizeof r->words, "%s", text);
    while (tally_option_word(text, r->count, &length)) {
        if (length == 0 || length >= TALLY_CHOSEN_MOST)
            return TALLY_FAIL(OPTION, "%s=%s: a value is empty or too long", r->name,
                              text);
        r->count++;
    }
    if (r->count > 1 && strlen(text) < sizeof r->words) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "%s=%s varies nothing: give %s=LOW..HIGH, or values such as "
                      "optimizer=adam|sgd",
                      r->name, text, r->name);
}

static bool read_number(const char *text, size_t length, bool whole, double *number)
{
    char word[TALLY_CHOSEN_MOST];
    uint64_t count;

    snprintf(word, sizeof word, "%.*s", (int)length, text);
    if (!whole) return tally_text_real(word, number) && isfinite(*number);
    if (!tally_text_count(word, &count) || count >= (uint64_t)1 << 53) return false;
    *number = (double)count;
    return true;
}

static tally_status read_bounds(tally_range *r, const char *text, const char *dots)
{
    if (!read_number(text, (size_t)(dots - text), r->whole, &r->low) ||
        !read_number(dots + 2, strlen(dots + 2), r->whole, &r->high))
        return TALLY_FAIL(OPTION, "%s=%s is not a range of %s, such as %s", r->name,
                          text, r->whole ? "integers" : "numbers",
                          r->whole ? "batch=32..512" : "rate=1e-4..1");
    if (!(r->low < r->high))
        return TALLY_FAIL(OPTION,
                          "%s=%s: the upper bound must be greater than the lower bound",
                          r->name, text);
    r->by_logarithm = r->low > 0 && r->high / r->low > log_scale_ratio;
    return TALLY_OK;
}

tally_status tally_range_read(tally_range *r, const char *text, bool whole)
{
    size_t length = strcspn(text, "=");

    *r = (tally_range){.whole = whole};
    if (length == 0 || text[length] == '\0' || length >= sizeof r->name)
        return TALLY_FAIL(OPTION,
                          "vary %s: expected an option and its range, such as %s", text,
                          "rate=1e-4..1");
    if (strlen(text) >= sizeof r->text)
        return TALLY_FAIL(OPTION, "vary %.40s...: the range is too long", text);
    memcpy(r->name, text, length);
    snprintf(r->text, sizeof r->text, "%s", text);
    text += length + 1;
    const char *dots = strstr(text, "..");
    return dots && !strchr(text, '|') ? read_bounds(r, text, dots)
                                      : read_choices(r, text);
}

/* ---- positions and values ---- */

double tally_range_snap(const tally_range *r, double position)
{
    if (!r->count) return position;
    return (fmin(floor(position * r->count), r->count - 1) + 0.5) / r->count;
}

/* Three significant digits on a log scale; otherwise a thousandth of the range. */
static void print_real(const tally_range *r, double x, char text[TALLY_CHOSEN_MOST])
{
    int digits = (int)ceil(3 - log10(r->high - r->low));
    double read = 0;

    if (r->by_logarithm)
        snprintf(text, TALLY_CHOSEN_MOST, "%.3g", x);
    else
        snprintf(text, TALLY_CHOSEN_MOST, "%.*f", digits < 0 ? 0 : digits, x);
    if (strchr(text, '.') && !strchr(text, 'e')) {
        size_t n = strlen(text);

        while (text[n - 1] == '0')
            n--;
        text[text[n - 1] == '.' ? n - 1 : n] = '\0';
    }
    tally_text_real(text, &read);
    if (read < r->low || read > r->high) /* rounded out of the range */
        snprintf(text, TALLY_CHOSEN_MOST, "%.15g", read < r->low ? r->low : r->high);
}

void tally_range_print(const tally_range *r, double position,
                       char text[TALLY_CHOSEN_MOST])
{
    double x;

    position = fmin(fmax(position, 0), 1);
    if (r->count) {
        size_t length;
        int i = (int)fmin(position * r->count, r->count - 1);
        const char *word = tally_option_word(r->words, i, &length);

        snprintf(text, TALLY_CHOSEN_MOST, "%.*s", (int)length, word);
        return;
    }
    if (r->by_logarithm)
        x = r->low * pow(r->high / r->low, position);
    else
        x = r->low + position * (r->high - r->low + r->whole);
    if (!r->whole) {
        print_real(r, x, text);
        return;
    }
    x = r->by_logarithm ? round(x) : floor(x);
    snprintf(text, TALLY_CHOSEN_MOST, "%.0f", fmin(x, r->high));
}

bool tally_range_find(const tally_range *r, const char *text, double *position)
{
    double x;
    size_t length;

    for (int i = 0; i < r->count; i++) {
        const char *word = tally_option_word(r->words, i, &length);

        *position = (i + 0.5) / r->count;
        if (strlen(text) == length && strncmp(text, word, length) == 0) return true;
    }
    if (r->count || !tally_text_real(text, &x) || x < r->low || x > r->high)
        return false;
    if (r->by_logarithm)
        *position = log(x / r->low) / log(r->high / r->low);
    else
        *position = (x - r->low + 0.5 * r->whole) / (r->high - r->low + r->whole);
    return true;
}

bool tally_range_is_edge(const tally_range *r, double position)
{
    char text[TALLY_CHOSEN_MOST];
    bool has_lower = false, has_higher = false;
    double x, other;

    tally_range_print(r, position, text);
    if (!tally_text_real(text, &x)) return false;
    if (!r->count) return fabs(position - 0.5) > 0.4 || x <= r->low || x >= r->high;
    for (int i = 0; i < r->count; i++) {
        tally_range_print(r, (i + 0.5) / r->count, text);
        if (!tally_text_real(text, &other)) continue;
        has_lower |= other < x;
        has_higher |= other > x;
    }
    return has_lower != has_higher;
}
