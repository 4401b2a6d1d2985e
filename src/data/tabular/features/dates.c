/* dates.c — the order of the dates in a column, and the features that they become.
 *
 * Most dates such as 17/03/24 are valid with the year first and with the year last.  The days are then the
 * numbers that reach both ends of a month.
 *
 * A later time with a zone is converted to the zone of training, or to its one UTC offset.  If training had
 * several offsets, it keeps its own clock within their range, and otherwise gets the nearest. */

#include "data/tabular/features/dates.h"

#include "base/scalar.h"
#include "data/json.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

enum { HOUR_SECONDS = 3600, DAY = 24, MAX_PERIODS = 4096, MAX_HOURS = 1 << 22 };

/* ---- the order ---- */

void tally_date_profile_add(tally_date_profile *p, uint32_t traits)
{
    for (size_t order = 0; order < TALLY_DATE_ORDERS; order++)
        p->readable[order] += traits >> order & 1;
    p->months += (traits & (TALLY_DATE_ODD_MONTH | TALLY_DATE_EVEN_MONTH)) != 0;
    p->traits |= traits;
}

static bool has_all(const tally_date_profile *p, uint32_t traits)
{
    return (p->traits & traits) == traits;
}

static bool ends_with_days(const tally_date_profile *p)
{
    return has_all(p, TALLY_DATE_LAST_LOW | TALLY_DATE_LAST_HIGH);
}

uint64_t tally_date_unclear_months(const tally_date_profile *p)
{
    const bool has_several = has_all(p, TALLY_DATE_ODD_MONTH | TALLY_DATE_EVEN_MONTH);

    return p->traits & TALLY_DATE_NO_DAY || (has_several && !ends_with_days(p))
               ? 0
               : p->months;
}

/* A mistyped date, such as 31/02/24, may be valid only in the wrong order. */
static bool far_exceeds(uint64_t count, uint64_t other)
{
    return !other || count > other + other / 20 + 1;
}

tally_year_position tally_date_year_position(const tally_date_profile *p, int given)
{
    const uint64_t first = p->readable[TALLY_SHORT_YEAR_FIRST],
                   last = tally_max(p->readable[TALLY_DAY_FIRST],
                                    p->readable[TALLY_MONTH_FIRST]);
    const bool starts_with_days =
        has_all(p, TALLY_DATE_FIRST_LOW | TALLY_DATE_FIRST_HIGH);

    if (!(p->traits & TALLY_DATE_SHORT_YEAR) || far_exceeds(last, first))
        return TALLY_YEAR_IS_LAST;
    if (far_exceeds(first, last)) return TALLY_YEAR_IS_FIRST;
    if (given)
        return tally_date_given_order(given) == TALLY_SHORT_YEAR_FIRST
                   ? TALLY_YEAR_IS_FIRST
                   : TALLY_YEAR_IS_LAST;
    if (ends_with_days(p) && !starts_with_days)
        return first >= last ? TALLY_YEAR_IS_FIRST : TALLY_YEAR_IS_UNCLEAR;
    return last > first || (last == first && starts_with_days && !ends_with_days(p))
               ? TALLY_YEAR_IS_LAST
               : TALLY_YEAR_IS_UNCLEAR;
}

/* Day or month first, as the values show; `otherwise` if they leave it open. */
static tally_date_order shown_order(const tally_date_profile *p,
                                    tally_date_order otherwise)
{
    const uint64_t by_day = p->readable[TALLY_DAY_FIRST],
                   by_month = p->readable[TALLY_MONTH_FIRST];

    return by_day == by_month  ? otherwise
           : by_day > by_month ? TALLY_DAY_FIRST
                               : TALLY_MONTH_FIRST;
}

/* 10-01-05 and 47-01-05 may be codes, so they need evidence. */
tally_date_column tally_date_detect(const tally_date_profile *p, size_t values,
                                    int given)
{
    const tally_year_position year = tally_date_year_position(p, given);
    const bool has_hour = p->traits & TALLY_DATE_HAS_HOUR;
    tally_date_order order = shown_order(p, tally_date_given_order(given));

    if (p->is_declared)
        return (tally_date_column){tally_date_given_order(given),
                                   .hour = has_hour || !values, .zone = p->zone};
    if (year == TALLY_YEAR_IS_FIRST) order = TALLY_SHORT_YEAR_FIRST;
    if (!(p->traits & TALLY_DATE_USUAL_YEAR_LAST) &&
        (year == TALLY_YEAR_IS_UNCLEAR ||
         (year == TALLY_YEAR_IS_FIRST && !given && !ends_with_days(p))))
        order = TALLY_YEAR_FIRST;
    if (5 * (p->readable[order] - tally_date_unclear_months(p)) <= 4 * values)
        return (tally_date_column){0};
    return (tally_date_column){order, .hour = has_hour};
}

bool tally_date_year_is_guessed(const tally_date_profile *read,
                                tally_date_order trained, int given)
{
    const tally_year_position year = tally_date_year_position(read, given);

    if (year != TALLY_YEAR_IS_UNCLEAR)
        return read->traits &
               (year == TALLY_YEAR_IS_FIRST ? TALLY_DATE_READ_YEAR_LAST
                                            : TALLY_DATE_READ_YEAR_FIRST);
    return trained <= TALLY_YEAR_FIRST ||
           (trained == TALLY_MONTH_FIRST && shown_order(read, trained) != trained);
}

/* ---- one column of a file ---- */

void tally_date_reader_open(tally_date_reader *r, const tally_date_profile *p,
                            int given, bool is_training)
{
    const tally_year_position year = tally_date_year_position(p, given);
    const tally_date_order shown = shown_order(p, TALLY_NO_DATE),
                           asked = tally_date_given_order(given);
    const bool year_may_lead =
        p->readable[TALLY_SHORT_YEAR_FIRST] >= p->readable[TALLY_DAY_FIRST];

    r->is_certain = true;
    r->has_dates =
        is_training || p->readable[TALLY_DAY_FIRST] || p->readable[TALLY_MONTH_FIRST];
    /* Such values as Mar 31 are then not read at all. */
    r->is_numeric |= !is_training &&
                     2 * tally_date_unclear_months(p) > p->readable[TALLY_NO_DATE] &&
                     ends_with_days(p);
    if (year == TALLY_YEAR_IS_FIRST ||
        (year == TALLY_YEAR_IS_UNCLEAR && r->order == TALLY_SHORT_YEAR_FIRST)) {
        r->order = TALLY_SHORT_YEAR_FIRST;
    } else if (shown) {
        r->order = shown;
    } else if (given && !is_training &&
               (asked != TALLY_SHORT_YEAR_FIRST || year_may_lead)) {
        r->order = asked;
    } else {
        if (r->order == TALLY_SHORT_YEAR_FIRST && !year_may_lead)
            r->order = TALLY_YEAR_FIRST;
        r->is_certain = is_training || r->order == TALLY_SHORT_YEAR_FIRST;
    }
}

bool tally_date_may_be_other_format(const tally_cell *c)
{
    uint32_t digits = 0;
    int year = 0;

    for (; digits < 4 && digits < c->n && c->at[digits] >= '0' && c->at[digits] <= '9';
         digits++)
        year = 10 * year + c->at[digits] - '0';
    if (digits == 4 && c->n > 4 && c->at[4] == '-' && !tally_year_is_in_range(year))
        return false;
    for (uint32_t i = 0; i < c->n; i++)
        if (c->at[i] >= '1' && c->at[i] <= '9') return true;
    return false;
}

static tally_date_result count_other(tally_date_reader *r, const tally_cell *c)
{
    enum { OTHERS_MAX = 2 };

    if (r->has_dates || !tally_date_may_be_other_format(c)) return TALLY_DATE_INVALID;
    const uint64_t hash = XXH3_64bits(c->at, c->n);

    r->others += hash != r->other && r->others <= OTHERS_MAX;
    r->other = hash;
    return r->others > OTHERS_MAX ? TALLY_DATE_UNKNOWN_FORMAT : TALLY_DATE_INVALID;
}

tally_date_result tally_date_reader_next(tally_date_reader *r, const tally_cell *c,
                                         tally_time *t, tally_date_profile *read)
{
    tally_time by[TALLY_DATE_ORDERS];
    const uint32_t traits = tally_date_scan(c, r->is_numeric, by);
    const bool is_day = traits >> TALLY_DAY_FIRST & 1,
               is_month = traits >> TALLY_MONTH_FIRST & 1;
    tally_date_order order = r->is_certain ? r->order : TALLY_YEAR_FIRST;

    tally_date_profile_add(read, traits);
    if (!(traits >> order & 1)) {
        if (r->is_certain || (!is_day && !is_month)) return count_other(r, c);
        r->has_dates = true;
        if (is_day != is_month) {
            const tally_date_order shown = is_day ? TALLY_DAY_FIRST : TALLY_MONTH_FIRST;

            if (r->has_guessed && shown != r->order) return TALLY_DATE_AMBIGUOUS;
            r->order = shown;
            r->is_certain = true;
        } else if (by[TALLY_DAY_FIRST].seconds != by[TALLY_MONTH_FIRST].seconds) {
            if (r->order == TALLY_YEAR_FIRST) return TALLY_DATE_AMBIGUOUS;
            r->has_guessed = true;
        }
        order = r->order == TALLY_MONTH_FIRST ? TALLY_MONTH_FIRST : TALLY_DAY_FIRST;
    }
    if (traits & TALLY_DATE_SHORT_YEAR)
        read->traits |= order == TALLY_SHORT_YEAR_FIRST ? TALLY_DATE_READ_YEAR_FIRST
                                                        : TALLY_DATE_READ_YEAR_LAST;
    r->has_dates = true;
    *t = by[order];
    return TALLY_DATE_VALID;
}

/* ---- the column of a schema ---- */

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

static const char *const order_names[] = {"", "ymd", "dmy", "mdy", "yymd"};

json_t *tally_date_to_json(const tally_date_column *d)
{
    const tally_utc_offsets *o = &d->offsets;

    return json_pack("{s:s, s:i, s:i, s:i, s:b, s:b, s:b, s:s*, s:o*, s:o*}", "order",
                     order_names[d->order], "first", d->first, "last", d->last,
                     "period", d->period, "season", d->season, "weekday", d->weekday,
                     "hour", d->hour, "zone",
                     d->zone ? tally_time_zone_name(d->zone) : NULL, "offsets",
                     o->any ? json_pack("[i, i]", o->min, o->max) : NULL, "ambiguous",
                     d->is_ambiguous ? json_true() : NULL);
}

bool tally_date_from_json(tally_date_column *d, json_t *json)
{
    const char *name, *zone = tally_json_text_at(json, "zone");
    tally_utc_offsets *o = &d->offsets;

    o->any = !json_unpack(json_object_get(json, "offsets"), "[i, i]", &o->min, &o->max);
    d->is_ambiguous = json_is_true(json_object_get(json, "ambiguous"));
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
