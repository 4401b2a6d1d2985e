/* quantities.c — parses a table cell as a duration or a time of day, and recognizes other units.
 *
 *     clock       18:02   18:02:00.25   6:02 PM   18:02:00+01:00   -36:00:00   1:23.45 for 83.45 s
 *     with days   3 days   -1 days +23:59:00 (pandas)   -1 day, 23:59:00 (Python)
 *     ISO 8601    P1DT18H2M0.5S   -PT90S   P-1DT23H   P2W
 *
 * A spreadsheet reads 45:30 as hours and minutes, but beside 1:02:03 it may be minutes and seconds. */

#include "data/tabular/csv/cells.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* Moves *p past a number and the text `after` it, if it has both. */
static bool take(const char **p, const char *after, double *value)
{
    const size_t sign = **p == '-', n = sign + strspn(*p + sign, "0123456789.");
    char number[TALLY_WORD_MOST] = "";

    if (strncmp(*p + n, after, strlen(after)) != 0 ||
        tally_decimal(memcpy(number, *p, n), value))
        return false;
    *p += n + strlen(after);
    return true;
}

/* p: after the P.  Years and months have no fixed length. */
static const char *read_iso(const char *p, double *seconds)
{
    static const double seconds_in[] = {604800, 86400, 3600, 60, 1};
    const char *unit = NULL;
    double x;

    for (size_t i = 0; i < 5 && (i != 2 || (*p == 'T' && *++p)); i++)
        if (take(&p, (char[]){"WDHMS"[i], 0}, &x)) {
            *seconds += x * seconds_in[i];
            unit = "";
        }
    return *p ? NULL : unit;
}

static const char *read_clock(const char *p, double *seconds)
{
    double hours, minutes, rest = 0;

    if (!isdigit((unsigned char)*p) || !take(&p, ":", &hours)) return NULL;
    const size_t digits = strspn(p, "0123456789");
    const bool has_seconds = p[digits] == ':', lacks_hours = p[digits] == '.';

    if (!digits || digits > 2 || !take(&p, has_seconds ? ":" : "", &minutes) ||
        (has_seconds ? *p == '-' || !take(&p, "", &rest) : digits < 2 || minutes >= 60))
        return NULL;
    p += *p == ' ';
    if (hours <= 12 && (!strcasecmp(p, "AM") || !strcasecmp(p, "PM")))
        hours += (tolower(*p) == 'p' ? 12 : 0) - (hours < 12 ? 0 : 12);
    else if (*p && strcmp(p, "Z") != 0 &&
             !(strchr("+-", *p) && has_seconds && strspn(p + 1, "0123456789:") == 5 &&
               !p[6]))
        return NULL;
    *seconds += lacks_hours ? 60 * hours + minutes : 3600 * hours + 60 * minutes + rest;
    return has_seconds ? "h:mm:ss" : !lacks_hours && hours > 24 ? "h:mm" : "";
}

const char *tally_cell_duration(const tally_cell *c, double *seconds)
{
    char text[TALLY_WORD_MOST];
    const char *p = text, *unit;

    *seconds = 0;
    if (!c->n || !strchr("0123456789-P ", *c->at) ||
        !(memchr(c->at, ':', c->n) || memchr(c->at, 'P', c->n) ||
          memchr(c->at, 'y', c->n)) ||
        !tally_cell_text(c, text))
        return NULL;
    for (char *comma = text; (comma = strchr(comma, ',')); comma++)
        if (memchr(text, ':', (size_t)(comma - text))) *comma = '.';
    if (take(&p, " day", seconds)) {
        *seconds *= 86400;
        p += strspn(p, "s, +");
        return *p ? read_clock(p, seconds) : "";
    }
    p += *p == '-';
    unit = *p == 'P' ? read_iso(p + 1, seconds) : read_clock(p, seconds);
    if (*text == '-') *seconds = -*seconds;
    return unit;
}

bool tally_cell_may_be_ratio(const tally_cell *c)
{
    const size_t n = strspn(c->at, "0123456789");

    return c->n == n + 3 && c->at[n] == ':' && c->at[n + 1] != '0' &&
           (n == 1 || *c->at != '0');
}

bool tally_cell_converted(const tally_cell *c, double *value)
{
    *value = tally_cell_is_one_of(c, "true+True+TRUE");
    if (*value > 0 || tally_cell_is_one_of(c, "false+False+FALSE")) return true;
    const char *unit = tally_cell_duration(c, value);

    return unit && strcmp(unit, "h:mm:ss") == 0;
}

/* Up to four numbers, each with a short unit.  Codes such as 12F and 5f3a9c, and addresses, have none. */
bool tally_cell_has_unit(const tally_cell *c)
{
    char text[TALLY_WORD_MOST];

    if (!c->n || isalpha((unsigned char)*c->at) || !tally_cell_text(c, text))
        return false;
    const char *p = text + strspn(text, "$€£¥₹~<>+- ");

    for (int groups = 0; groups < 4 && isdigit((unsigned char)*p); groups++) {
        p += strspn(p, "0123456789.,");
        const bool is_attached = *p != ' ';

        p += strspn(p, " ");
        const size_t n = strcspn(p, "0123456789"), word = strcspn(p, " 0123456789");

        if (!n || n > 14 || p[-1] == '.' || strchr("-+_:@#(|;", *p) ||
            (*p == '/' && n == 1) ||
            (word + 1 < n && isupper((unsigned char)p[word + 1])) ||
            (is_attached && n == 1 && isupper((unsigned char)*p) &&
             !strchr("KMBGTLVW", *p)))
            return false;
        p += n;
        if (!*p) return true;
        groups += p[-1] == ' ' ? 0 : 2;
    }
    return false;
}
