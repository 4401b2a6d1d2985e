/* quantization.c — quantization error, underflow and saturation of each tensor. */

#include "tools/report/page.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

static const char prefix[] = REPORT_QUANTIZATION;

static bool has_quantization(const report_run *r)
{
    for (size_t i = 0; i < r->column_count; i++)
        if (strncmp(r->columns[i].name, prefix, sizeof prefix - 1) == 0) return true;
    return false;
}

/* The last and the largest value. */
static void write_figure(report_sheet *s, const report_run *r, const char *tensor,
                         const char *operand, const char *figure)
{
    char name[512];
    double largest = 0;

    snprintf(name, sizeof name, "%s%s/%s/%s", prefix, tensor, operand, figure);
    const report_column *c = report_run_column(r, name);

    for (size_t i = 0; c && i < c->count; i++)
        largest = fmax(largest, c->value[i]);
    sheet_percent_if(s, c, report_run_last(r, name));
    sheet_percent_if(s, c, largest);
}

static void write_run(report_sheet *s, const report_run *r, const char *label)
{
    static const char *const heads[] = {
        "tensor",     "operand",        "#error",      "#max error",
        "#underflow", "#max underflow", "#saturation", "#max saturation"};
    char caption[256], tensor[256], operand[16], figure[16];

    snprintf(caption, sizeof caption, "%s: %s", label, report_run_option(r, "compute"));
    sheet_table_begin(s, false, caption, sizeof heads / sizeof *heads, heads);
    for (size_t i = 0; i < r->column_count; i++) {
        if (sscanf(r->columns[i].name, "quantization/%255[^/]/%15[^/]/%15s", tensor,
                   operand, figure) != 3 ||
            strcmp(figure, "error") != 0)
            continue;
        sheet_words(s, tensor);
        sheet_words(s, operand);
        write_figure(s, r, tensor, operand, "error");
        write_figure(s, r, tensor, operand, "underflow");
        write_figure(s, r, tensor, operand, "saturation");
    }
    sheet_table_end(s);
}

tally_status report_write_quantization(report_page *p)
{
    sheet_explain(
        &p->sheet,
        "What rounding does to each weight tensor, to the input that it multiplies "
        "and to the gradient of the result, on one batch at the last checkpoint, "
        "and the maximum over all checkpoints. The error is relative to the "
        "operand's norm. Underflow and saturation are the shares of its nonzero "
        "values below and above the range of the format.");
    for (size_t k = 0; k < p->count; k++)
        if (has_quantization(&p->runs[k]))
            write_run(&p->sheet, &p->runs[k], p->name[k]);
    return TALLY_OK;
}
