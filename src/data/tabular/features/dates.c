/* dates.c — dates and times in a table, and the features that they become.
 *
 *     2024-03-31   2024/3/31   31.03.2024   3/31/2024      then, optionally:
 *     T14:05:00.25+02:00   14:05 UTC   2:05 PM             an abbreviation such as CET is ignored
 *
 * A later time with a zone is converted to the zone of training, or to its one UTC offset.  If training had
 * several offsets, it keeps its own clock within their range, and otherwise gets the nearest.
 *
 * strptime is not used, since it depends on the locale and accepts 31 February. */

#include "data/tabular/features/dates.h"

#include "data/json.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

enum { HOUR_SECONDS = 3600, DAY = 24, MAX_PERIODS = 4096, MAX_HOURS = 1 << 22 };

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

static bool take_word(scanner *s, const char *word)
{
    const size_t n = strlen(word);

    if ((size_t)(s->end - s->at) < n || memcmp(s->at, word, n) != 0) return false;
    s->at += n;
    return true;
}

/* Reads Z, UTC, GMT, +02, +0200 or +02:00, and a name with an offset such as GMT+2. */
static void take_offset(scanner *s, tally_time *t)
{
    skip(s, " ");
    t->has_offset = take(s, "Z") || take_word(s, "UTC") || take_word(s, "GMT");
    const int sign = take(s, "+-");
    const char *first = s->at;
    const int number = sign ? take_number(s) : -1;

    if (number < 0) return;
    const bool is_joined = s->at - first > 2;
    const int hours = is_joined ? number / 100 : number;
    const int minutes = is_joined ? number % 100 : take(s, ":") ? take_number(s) : 0;
    const int seconds = take(s, ":") ? take_number(s) : 0;

    t->has_offset =
        hours <= 18 && minutes >= 0 && minutes < 60 && seconds >= 0 && seconds < 60;
    if (t->has_offset)
        t->offset =
            (sign == '-' ? -1 : 1) * (HOUR_SECONDS * hours + 60 * minutes + seconds);
}

/* Sets t to the time of day.  Returns false if the rest is no time. */
static bool take_time(scanner *s, tally_time *t)
{
    *t = (tally_time){0};
    skip(s, " T");
    if (s->at == s->end) return true;
    int hour = take_number(s);
    const int minute = take(s, ":") ? take_number(s) : -1;
    const int second = take(s, ":") ? take_number(s) : 0;

    if (hour < 0 || hour > 23 || minute < 0 || minute > 59) return false;
    skip(s, "0123456789:., ");
    const int half = take(s, "APap");
    const bool has_half = half && take(s, "Mm");

    if (has_half || !half) take_offset(s, t);
    skip(s, "0123456789:+- ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (s->at < s->end || (has_half && hour > 12)) return false;
    if (has_half) hour = hour % 12 + (half == 'P' || half == 'p' ? 12 : 0);
    t->seconds =
        HOUR_SECONDS * hour + 60 * minute + (second > 0 && second < 60 ? second : 0);
    return true;
}

/* Days from 1970 to the first of a month, which may be 13.  Years are counted from March. */
static int days_before(int year, int month)
{
    const int y = year - (month < 3), m = month < 3 ? month + 9 : month - 3;

    return 365 * y + y / 4 - y / 100 + y / 400 + (153 * m + 2) / 5 - 719468;
}

static bool is_year(int year)
{
    return year >= 1800 && year <= 2199;
}

bool tally_date_read(const tally_cell *c, tally_date_order order, tally_time *t)
{
    if (c->n < sizeof "1/1/11" - 1) return false;
    scanner s = {c->at, c->at + c->n};

    skip(&s, " ");
    const int first = take_number(&s), mark = take(&s, "-/."), second = take_number(&s);

    if (!mark || take(&s, "-/.") != mark) return false;
    const char *last = s.at;
    const int third = take_number(&s);
    /* A year of two digits is read as by POSIX.  With other marks it may be a version, such as 1.2.10. */
    const int century = mark != '/' || s.at != last + 2 ? 0 : third < 69 ? 2000 : 1900;

    if (!take_time(&s, t)) return false;
    if (first > 31) order = TALLY_YEAR_FIRST;
    const int year = order == TALLY_YEAR_FIRST ? first : century + third;
    const int month = order == TALLY_MONTH_FIRST ? first : second;
    const int day = order == TALLY_YEAR_FIRST  ? third
                    : order == TALLY_DAY_FIRST ? first
                                               : second;

    if (!is_year(year) || month < 1 || month > 12 || day < 1) return false;
    const int days = days_before(year, month) + day - 1;

    t->seconds += (int64_t)days * DAY * HOUR_SECONDS;
    return days < days_before(year, month + 1);
}

/* ---- a column ---- */

void tally_date_profile_add(tally_date_profile *p, const tally_cell *c)
{
    for (tally_date_order order = TALLY_YEAR_FIRST; order < TALLY_DATE_ORDERS;
         order++) {
        tally_time t;

        if (!tally_date_read(c, order, &t)) continue;
        p->readable[order]++;
        p->has_times |= (int)floor((double)t.seconds / HOUR_SECONDS) % DAY != 0;
    }
}

tally_date_order tally_date_shown_order(const tally_date_profile *p,
                                        tally_date_order otherwise)
{
    const uint64_t by_day = p->readable[TALLY_DAY_FIRST],
                   by_month = p->readable[TALLY_MONTH_FIRST];

    return by_day == by_month  ? otherwise
           : by_day > by_month ? TALLY_DAY_FIRST
                               : TALLY_MONTH_FIRST;
}

/* Unlike "pending", 0000-00-00 or 9999-12-31, which stand for no date. */
static bool may_be_other_format(const tally_cell *c)
{
    scanner s = {c->at, c->at + c->n};
    const int year = take_number(&s);

    if (s.at == c->at + 4 && take(&s, "-") && !is_year(year)) return false;
    for (uint32_t i = 0; i < c->n; i++)
        if (c->at[i] >= '1' && c->at[i] <= '9') return true;
    return false;
}

static tally_date_result count_other(tally_date_reader *r, const tally_cell *c)
{
    enum { OTHERS_MAX = 2 };

    if (r->has_dates || !may_be_other_format(c)) return TALLY_DATE_INVALID;
    const uint64_t hash = XXH3_64bits(c->at, c->n);

    r->others += hash != r->other && r->others <= OTHERS_MAX;
    r->other = hash;
    return r->others > OTHERS_MAX ? TALLY_DATE_UNKNOWN_FORMAT : TALLY_DATE_INVALID;
}

tally_date_result tally_date_reader_next(tally_date_reader *r, const tally_cell *c,
                                         tally_time *t)
{
    tally_time by_month;

    if (tally_date_read(c, r->is_certain ? r->order : TALLY_YEAR_FIRST, t)) {
        r->has_dates = true;
        return TALLY_DATE_VALID;
    }
    const bool is_day = !r->is_certain && tally_date_read(c, TALLY_DAY_FIRST, t),
               is_month =
                   !r->is_certain && tally_date_read(c, TALLY_MONTH_FIRST, &by_month);

    if (!is_day && !is_month) return count_other(r, c);
    r->has_dates = true;
    if (is_day != is_month) {
        const tally_date_order shown = is_day ? TALLY_DAY_FIRST : TALLY_MONTH_FIRST;

        if (r->has_guessed && shown != r->order) return TALLY_DATE_AMBIGUOUS;
        r->order = shown;
        r->is_certain = true;
    } else if (t->seconds != by_month.seconds) {
        if (r->order == TALLY_YEAR_FIRST) return TALLY_DATE_AMBIGUOUS;
        r->has_guessed = true;
    }
    if (r->order == TALLY_MONTH_FIRST) *t = by_month;
    return TALLY_DATE_VALID;
}

tally_date_column tally_date_detect(const tally_date_profile *p, size_t values,
                                    int given)
{
    const tally_date_order order =
        tally_date_shown_order(p, tally_date_given_order(given));

    if (p->is_declared)
        return (tally_date_column){tally_date_given_order(given),
                                   .hour = p->has_times || !values, .zone = p->zone};
    if (5 * (size_t)p->readable[order] <= 4 * values) return (tally_date_column){0};
    return (tally_date_column){order, .hour = p->has_times};
}

bool tally_date_hours(const tally_date_column *d, tally_time t, double *hours)
{
    const tally_utc_offsets *o = &d->offsets;
    const int64_t instant = t.seconds - t.offset;
    int32_t offset = t.offset;

    if (t.has_offset && d->zone)
        offset = tally_time_zone_offset(d->zone, instant);
    else if (t.has_offset && o->any)
        offset = offset < o->min ? o->min : offset > o->max ? o->max : offset;
    *hours = floor((double)(instant + offset) / HOUR_SECONDS);
    if (d->zone || !o->any) return t.has_offset == (d->zone != NULL);
    return t.has_offset && (o->min == o->max || offset == t.offset);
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
    const tally_utc_offsets *o = &d->offsets;

    return json_pack("{s:s, s:i, s:i, s:i, s:b, s:b, s:b, s:s*, s:o*}", "order",
                     order_names[d->order], "first", d->first, "last", d->last,
                     "period", d->period, "season", d->season, "weekday", d->weekday,
                     "hour", d->hour, "zone",
                     d->zone ? tally_time_zone_name(d->zone) : NULL, "offsets",
                     o->any ? json_pack("[i, i]", o->min, o->max) : NULL);
}

bool tally_date_from_json(tally_date_column *d, json_t *json)
{
    const char *name, *zone = tally_json_text_at(json, "zone");
    tally_utc_offsets *o = &d->offsets;

    o->any = !json_unpack(json_object_get(json, "offsets"), "[i, i]", &o->min, &o->max);
    if (*zone && !(d->zone = tally_time_zone_find(zone))) return false;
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
