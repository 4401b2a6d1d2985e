/* launcher_table.c — the compatibility table of --sync, --elastic and --balance.
 *
 * Every cell is the answer of the checks that `tally launch` makes before it starts a host. */

#include "tools/reference/launcher_table.h"

#include "plan/method/validation.h"
#include "run/elastic/support.h"
#include "run/plan/request.h"

#include <string.h>

enum { BALANCE = 1, ELASTIC = 2, COLUMNS = 4 };

/* The rows after those of the strategies. */
/* clang-format off */
static const char *const rows[][2] = {
    {"trainer", "row_server"}, {"compression", "topk"}, {"aggregate", "median"}, {"zero", "true"},
    {"pipeline", "2"}, {"mix", "gossip"}, {"mix", "federated"}, {"shards", "blocks"},
    {"shards", "local"}};

/* clang-format on */

static tally_status check(settings *request, int column)
{
    if (column & BALANCE) TALLY_TRY(tally_settings_set(request, "balance", "true"));
    TALLY_TRY(request_prepare(request));
    if (column & ELASTIC) TALLY_TRY(elastic_check_options(request));
    return tally_settings_check(request, 2, false);
}

/* A refusal reads "A cannot be used with B: REASON; ADVICE". */
static void print_cell(FILE *to, const settings *request, int column,
                       tally_status status)
{
    const char *reason = status ? strstr(tally_error_sentence(), ": ") : NULL;

    if (reason && column != (BALANCE | ELASTIC))
        fprintf(to, " no%.*s |", (int)strcspn(reason, ";"), reason);
    else if (status || !(column & ELASTIC))
        fputs(status ? " no |" : " yes |", to);
    else
        fprintf(to, " %s ranks |",
                elastic_uses_real_ranks(request, false) ? "real" : "virtual");
}

static tally_status print_row(FILE *to, const char *option, const char *value)
{
    fprintf(to, "| `--%s %s` |", option, value);
    for (int column = 0; column < COLUMNS; column++) {
        settings request = {0};
        tally_status status = tally_settings_set(&request, option, value);

        if (!status) status = check(&request, column);
        print_cell(to, &request, column, status);
        tally_settings_close(&request);
        if (status != TALLY_OPTION) TALLY_TRY(status);
        tally_error_clear();
    }
    fputc('\n', to);
    return TALLY_OK;
}

tally_status launcher_table_print(FILE *to)
{
    const tally_about *strategy;

    fputs(
        "## By launcher\n\n"
        "`tally launch` refuses a `no` before it starts a host. `--sync` can be added to every column, and a\n"
        "`--plugin` counts as the compressor or aggregation rule that it adds. An elastic job has\n"
        "[real or virtual ranks](../../elastic.md#ranks). With `--resume`, the early check needs the run folder on the\n"
        "launching host, and either `--sync` or that host in the list; otherwise the refusal comes after the hosts answer.\n\n"
        "| | `--sync` | `--balance` | `--elastic` | `--elastic --balance` |\n|---|---|---|---|---|\n",
        to);
    for (size_t i = 0; (strategy = tally_family_at(&tally_strategy_family, i)); i++)
        TALLY_TRY(print_row(to, "strategy", strategy->name));
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        TALLY_TRY(print_row(to, rows[i][0], rows[i][1]));
    fputc('\n', to);
    return TALLY_OK;
}
