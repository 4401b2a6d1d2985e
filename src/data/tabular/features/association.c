/* association.c — whether groups of rows differ in their labels by more than chance.
 *
 *     rows x (sum of squares between the groups) / (total sum of squares)
 *
 * is then about chi-squared with groups - 1 degrees of freedom.  Classes are one-hot targets. */

#include "data/tabular/features/association.h"

#include "base/allocation.h"

typedef struct sums {
    double rows, y;
} sums;

/* The excess of that statistic in standard deviations.  class: -1 for regression. */
static double z_score(const tally_frame *f, tally_grouping by, int class, sums *group)
{
    double rows = 0, sum = 0, squares = 0, between = 0, freedom = -1;

    memset(group, 0, by.groups * sizeof *group);
    for (const tally_real *row = f->cell; row < f->cell + f->count * f->width;
         row += f->width) {
        const double g = ((double)row[by.place] - by.origin) / by.unit,
                     label = (double)row[f->width - 1];

        if (isnan(label) || !(g >= 0 && g < (double)by.groups)) continue;
        const double y = class < 0 ? label : (int)label == class;

        group[(size_t)g].rows++;
        group[(size_t)g].y += y;
        rows++;
        sum += y;
        squares += y * y;
    }
    for (const sums *g = group; g < group + by.groups; g++) {
        if (!(g->rows > 0)) continue;
        between += g->y * g->y / g->rows;
        freedom++;
    }
    const double constant = sum * sum / fmax(rows, 1);

    if (freedom < 1 || !(squares > constant)) return 0;
    return (rows * (between - constant) / (squares - constant) - freedom) /
           sqrt(2 * freedom);
}

tally_status tally_grouping_is_noise(const tally_frame *f, const tally_schema *schema,
                                     tally_grouping by, bool *is_noise)
{
    enum { MAX_ROWS = 50000, MAX_CLASSES = 100 };

    const size_t classes = tally_schema_classes(schema);
    TALLY_SCOPED sums *group = tally_allocate(by.groups, sizeof *group);

    if (!group) return TALLY_FAIL(MEMORY, "no memory for %zu categories", by.groups);
    *is_noise = f->count <= MAX_ROWS && classes <= MAX_CLASSES;
    for (size_t k = 0; *is_noise && k < classes; k++)
        *is_noise = z_score(f, by, schema->target.kind == TALLY_NUMBER ? -1 : (int)k,
                            group) < 2.5;
    return TALLY_OK;
}
