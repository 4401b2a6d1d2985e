/* identifiers.c — recognizes numeric columns that identify rows or things.
 *
 *     no name, "Unnamed: 0"          integers in any order: an index of pandas or R
 *     __index_level_0__              any values, as with a named index of pandas in Parquet
 *     id, user_id, OrderNo, index    integers, nearly all distinct; for an id, most
 *     userid, x                      rising integers; for x only 1, 2, 3, ...
 *     any other first column         1, 2, 3, ..., unless it is a time or the only feature
 *
 * In a table that is sorted by its label, such a column would give the label away. */

#include "data/tabular/csv/identifiers.h"

#include <ctype.h>
#include <string.h>

enum { MIN_ROWS = 8 }; /* the pattern of fewer values may be a coincidence */

/* Whether the first n bytes of text, in lower case, are in a list. */
static bool is_one_of(const char *text, size_t n, const char *list)
{
    char lower[TALLY_WORD_MOST];

    for (size_t i = 0; i < n; i++)
        lower[i] = (char)tolower((unsigned char)text[i]);
    return tally_cell_is_one_of(&(tally_cell){.at = lower, .n = (uint32_t)n}, list);
}

/* Words end at anything but a letter, and where a capital follows a small letter. */
static bool ends_with_word(const char *name, const char *list)
{
    const unsigned char *c = (const unsigned char *)name;
    size_t end = strlen(name);

    while (end > 0 && c[end - 1] == '.')
        end--;
    size_t first = end;
    while (first > 0 && isalpha(c[first - 1]) &&
           !(first < end && isupper(c[first]) && islower(c[first - 1])))
        first--;
    return is_one_of(name + first, end - first, list);
}

static bool is_id_name(const char *name)
{
    return ends_with_word(name, "id+identifier") ||
           is_one_of(name, strcspn(name, "_ .-"), "id");
}

bool tally_name_is_of_codes(const char *name)
{
    return is_id_name(name) ||
           is_one_of(
               name, strlen(name),
               "zip+zipcode+zip code+zip_code+postcode+postalcode+postal code+postal_code");
}

static bool is_unnamed(const char *name)
{
    return !*name || strncmp(name, "Unnamed: ", 9) == 0 || strcmp(name, "...1") == 0;
}

const char *tally_index_reason(const tally_dialect *f, size_t k)
{
    const tally_profile *p = &f->profile[k];

    if (!f->name) return NULL;
    if (p->is_index || strncmp(f->name[k], "__index_level_", 14) == 0 ||
        strcmp(f->name[k], "__null_dask_index__") == 0)
        return "row index";
    return is_unnamed(f->name[k]) && k == 0 && p->values && !tally_profile_is_numeric(p)
               ? "row identifier"
               : NULL;
}

const char *tally_identifier_reason(const char *name, size_t k, size_t columns,
                                    const tally_profile *p)
{
    const bool whole = p->values > 1 && p->whole == p->values;
    const bool distinct = whole && 10 * p->distinct >= 9 * p->values;
    const bool many = p->values >= MIN_ROWS, has_others = columns > 2;

    if (!name) return k == 0 && p->counts && many && has_others ? "row index" : NULL;
    const size_t n = strlen(name);

    if (is_unnamed(name) && (distinct || (k == 0 && whole))) return "row index";
    if (whole && !distinct && many && 2 * p->distinct > p->values && is_id_name(name))
        return "identifier";
    if (distinct &&
        (is_id_name(name) || is_one_of(name, n, "index+idx+level_0+rownames+row+#") ||
         ((many || p->counts) && has_others &&
          ends_with_word(name, "no+nr+num+number+key+code+serial"))))
        return p->counts ? "row index" : "identifier";
    if (!has_others) return NULL;
    if (n >= 2 && is_one_of(name + n - 2, 2, "id") &&
        (p->counts || (p->rising && many)))
        return p->counts ? "row index" : "identifier";
    if (!p->counts) return NULL;
    if (is_one_of(name, n, "x"))
        return "row index"; /* R's name for an unnamed column */
    return k == 0 && many &&
                   !ends_with_word(name, "t+time+second+minute+hour+day+week+month+"
                                         "quarter+year+period+step+age")
               ? "row index"
               : NULL;
}
