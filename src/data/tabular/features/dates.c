/* dates.c — dates and times in a table, and the features that they become.
 *
 *     2024-03-31   2024/3/31   31.03.2024   3/31/2024      then, optionally:
 *     T14:05:00.25+02:00   14:05 UTC   2:05 PM             a time zone is ignored
 *
 * strptime is not used, since it depends on the locale and accepts 31 February. */

#include "data/tabular/features/dates.h"

#include "kernels/vector/elementary.h"

#include <math.h>
#include <string.h>

enum { DAY = 24, MAX_PERIODS = 4096, MAX_HOURS = 1 << 22 };

/* ---- reading ---- */

typedef struct scanner {
    const char *at, *end;
} scanner;

/* The next character if it is in the set, else 0. */
static int take(scanner *s, const char *set)
{
    return s->at < s->end && *s->at && strchr(set, *s->at) ? *s->at++ : 0;
}

static void skip(scanner *s, const char *set)
{
    while (take(s, set))
        continue;
}

/* Up to four digits; -1 if there is none. */
static int take_number(scanner *s)
{
    int value = 0, digits = 0;

    for (; digits < 4 && s->at < s->end && *s->at >= '0' && *s->at <= '9'; digits++)
        value = 10 * value + (*s->at++ - '0');
    return digits ? value : -1;
}

/* -1 if the rest is no time. */
static int take_hour(scanner *s)
{
    skip(s, " T");
    if (s->at == s->end) return 0;
    const int hour = take_number(s), minute = take(s, ":") ? take_number(s) : -1;

    if (hour < 0 || hour > 23 || minute < 0 || minute > 59) return -1;
    skip(s, "0123456789:., ");
    const int half = take(s, "APap");
    const bool has_half = half && take(s, "Mm");

    skip(s, "0123456789:+- ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (s->at < s->end || (has_half && hour > 12)) return -1;
    return has_half ? hour % 12 + (half == 'P' || half == 'p' ? 12 : 0) : hour;
}

/* Days from 1970 to the first of a month, which may be 13.  Years are counted from March. */
static int days_before(int year, int month)
{
    const int y = year - (month < 3), m = month < 3 ? month + 9 : month - 3;

    return 365 * y + y / 4 - y / 100 + y / 400 + (153 * m + 2) / 5 - 719468;
}

bool tally_date_read(const tally_cell *c, tally_date_order order, double *hours)
{
    if (c->n < sizeof "1/1/2000" - 1) return false;
    scanner s = {c->at, c->at + c->n};

    skip(&s, " ");
    const int first = take_number(&s), mark = take(&s, "-/."), second = take_number(&s);

    if (!mark || take(&s, "-/.") != mark) return false;
    const int third = take_number(&s), hour = take_hour(&s);

    if (first > 31) order = TALLY_YEAR_FIRST;
    const int year = order == TALLY_YEAR_FIRST ? first : third;
    const int month = order == TALLY_MONTH_FIRST ? first : second;
    const int day = order == TALLY_YEAR_FIRST  ? third
                    : order == TALLY_DAY_FIRST ? first
                                               : second;

    if (hour < 0 || year < 1800 || year > 2199 || month < 1 || month > 12 || day < 1)
        return false;
    const int days = days_before(year, month) + day - 1;

    *hours = DAY * days + hour;
    return days < days_before(year, month + 1);
}

/* ---- a column ---- */

void tally_date_profile_add(tally_date_profile *p, const tally_cell *c)
{
    for (tally_date_order order = TALLY_YEAR_FIRST; order < TALLY_DATE_ORDERS;
         order++) {
        double hours;

        if (!tally_date_read(c, order, &hours)) continue;
        p->readable[order]++;
        p->has_times |= (int)hours % DAY != 0;
    }
}

tally_date_column tally_date_detect(const tally_date_profile *p, size_t values)
{
    const uint32_t by_day = p->readable[TALLY_DAY_FIRST],
                   by_month = p->readable[TALLY_MONTH_FIRST];
    const tally_date_order order = by_day == by_month  ? TALLY_YEAR_FIRST
                                   : by_day > by_month ? TALLY_DAY_FIRST
                                                       : TALLY_MONTH_FIRST;

    if (5 * (size_t)p->readable[order] <= 4 * values) return (tally_date_column){0};
    return (tally_date_column){order, .hour = p->has_times};
}

/* Single days have effects of their own, such as weather, so they need fewer rows than longer periods. */
void tally_date_fit(tally_date_column *d, double first, double last, double rows)
{
    enum { DAY_ROWS = 15, PERIOD_ROWS = 100, SEASON_DAYS = 300 };

    if (!(rows > 0)) first = last = 0;
    d->first = (int)lrint(first);
    d->last = (int)lrint(last);
    const double days =
        floor((double)d->last / DAY) - floor((double)d->first / DAY) + 1;
    const double periods = rows >= DAY_ROWS * days ? days : floor(rows / PERIOD_ROWS);

    d->period = periods < 2 ? 0 : DAY * (int)ceil(days / fmin(periods, MAX_PERIODS));
    d->season = days >= SEASON_DAYS;
    d->weekday = days >= 7 && rows >= 7 * DAY_ROWS;
    d->hour = (d->hour || d->last % DAY != 0) && rows >= DAY * DAY_ROWS;
}

static const char *const order_names[] = {"", "ymd", "dmy", "mdy"};

json_t *tally_date_to_json(const tally_date_column *d)
{
    return json_pack("{s:s, s:i, s:i, s:i, s:b, s:b, s:b}", "order",
                     order_names[d->order], "first", d->first, "last", d->last,
                     "period", d->period, "season", d->season, "weekday", d->weekday,
                     "hour", d->hour);
}

bool tally_date_from_json(tally_date_column *d, json_t *json)
{
    const char *name;

    if (json_unpack(json, "{s:s, s:i, s:i, s:i, s:b, s:b, s:b}", "order", &name,
                    "first", &d->first, "last", &d->last, "period", &d->period,
                    "season", &d->season, "weekday", &d->weekday, "hour", &d->hour))
        return false;
    for (tally_date_order order = TALLY_YEAR_FIRST; order < TALLY_DATE_ORDERS; order++)
        if (strcmp(name, order_names[order]) == 0) d->order = order;
    return d->order && d->first > -MAX_HOURS && d->first <= d->last &&
           d->last < MAX_HOURS && d->period >= 0;
}

/* ---- features ---- */

/* Origins lie between two hours, so that rounding cannot move a date into another period. */
size_t tally_date_terms(const tally_date_column *d,
                        tally_date_term term[TALLY_DATE_TERMS_MAX])
{
    static const double year = 365.2425 * DAY, turn = 6.283185307179586;
    const double start = DAY * floor((double)d->first / DAY) - 0.5,
                 half = fmax(d->last - d->first, 1) / 2;
    size_t n = 0;

    term[n++] = (tally_date_term){TALLY_DATE_ABSENT, 1, 0, 1};
    term[n++] = (tally_date_term){TALLY_DATE_TREND, 1, d->first + half, half};
    for (int k = 1; d->season && k <= 2; k++) {
        term[n++] = (tally_date_term){TALLY_DATE_WAVE, 1, start, year / k / turn};
        term[n++] = (tally_date_term){TALLY_DATE_WAVE, 1, start + floor(year / k / 4),
                                      year / k / turn};
    }
    if (d->weekday) term[n++] = (tally_date_term){TALLY_DATE_CYCLE, 7, start, DAY};
    if (d->hour) term[n++] = (tally_date_term){TALLY_DATE_CYCLE, DAY, start, 1};
    if (d->period)
        term[n++] = (tally_date_term){TALLY_DATE_PERIOD,
                                      (size_t)((d->last - start) / d->period) + 1,
                                      start, d->period};
    return n;
}

double tally_date_term_value(const tally_date_term *t, double hours, size_t *index)
{
    const double u = (hours - t->origin) / t->unit, width = (double)t->width;
    const bool is_missing = !(hours > TALLY_DATE_MISSING);

    *index = 0;
    if (t->kind == TALLY_DATE_ABSENT) return is_missing;
    if (is_missing) return 0;
    if (t->kind == TALLY_DATE_TREND) return fmax(fmin(u, 1), -1);
    if (t->kind == TALLY_DATE_WAVE) return tally_math_cos(u);
    const double place = t->kind == TALLY_DATE_CYCLE ? u - width * floor(u / width) : u;

    if (!(place >= 0 && place < width)) return 0;
    *index = (size_t)place;
    return 1;
}
