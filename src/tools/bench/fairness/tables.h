/* tables.h — the recipes and the final quality of a benchmark's rows, from their JSON. */

#ifndef TALLY_TOOLS_BENCH_FAIRNESS_TABLES_H
#define TALLY_TOOLS_BENCH_FAIRNESS_TABLES_H

#include "tools/bench/html/html.h"
#include "tools/report/annotations.h"

/* The columns that a row's record adds to CSV. */
#define BENCH_RECORD_KEYS                                                              \
    "optimizer lr schedule warmup global_batch planned_steps replies recipe_flags "    \
    "tuned at_edge final_accuracy final_accuracy_std final_loss final_loss_std "       \
    "accuracy_by_seed loss_by_seed"

/* The tables of the recipes and, if most rows have it, of the final quality.  A page also gets
 * the failures. */
void bench_write_records(html_page *p);

/* The strategies on the most hosts, each with its text under this key. */
report_values bench_values_of_rows(const json_t *rows, const char *key);

/* Warns if the strategies differ in their optimizer or batch size, and lists those of each. */
void bench_warn_of_recipes(const json_t *rows, bool same_recipe);

/* Adds bars of the final accuracy and loss to the open row of plots, if most rows have them. */
tally_status bench_draw_qualities(html_page *p);

#endif
