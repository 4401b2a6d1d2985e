/* classes.c — the confusion matrix with recall and precision, or regression scores.
 *
 *     recall      correct predictions of a class / samples of that class
 *     precision   correct predictions of a class / predictions of that class */

#include "run/evaluation.h"
#include "tools/report/page.h"

enum { SHOWN = 20 }; /* most classes in a confusion matrix */

static const char *name_of(const json_t *evaluation, size_t class)
{
    return json_string_value(
        json_array_get(json_object_get(evaluation, "classes"), class));
}

/* The number of samples of class c that were predicted as class p. */
static double confusion(const json_t *evaluation, size_t c, size_t p)
{
    const json_t *rows = json_object_get(evaluation, "confusion");

    return json_number_value(json_array_get(json_array_get(rows, c), p));
}

/* With several runs the tables start collapsed. */
static void begin(report_page *p, size_t k, const char *what, size_t count,
                  const char *const *heads)
{
    sheet_table_begin(&p->sheet, p->count > 1,
                      report_format(p, "%s of %s", what, p->name[k]), count, heads);
}

static void write_confusion(report_page *p, size_t k, size_t n)
{
    const json_t *evaluation = p->runs[k].verdict;
    const char *heads[SHOWN + 1] = {"true / predicted"};

    for (size_t i = 0; i < n; i++)
        heads[i + 1] = report_format(p, "#%s", name_of(evaluation, i));
    begin(p, k, "Confusion matrix", n + 1, heads);
    for (size_t c = 0; c < n; c++) {
        sheet_words(&p->sheet, name_of(evaluation, c));
        for (size_t i = 0; i < n; i++)
            sheet_number(&p->sheet, confusion(evaluation, c, i));
    }
    sheet_table_end(&p->sheet);
}

static void write_class_scores(report_page *p, size_t k, size_t n)
{
    static const char *const heads[] = {"class", "#samples", "#recall", "#precision",
                                        "#F1"};
    tally_macro_f1 f1 = {0};
    const json_t *evaluation = p->runs[k].verdict;

    begin(p, k, "Recall and precision", 5, heads);
    for (size_t c = 0; c < n; c++) {
        double rows = 0, predicted = 0, correct = confusion(evaluation, c, c);

        for (size_t i = 0; i < n; i++) {
            rows += confusion(evaluation, c, i);
            predicted += confusion(evaluation, i, c);
        }
        sheet_words(&p->sheet, name_of(evaluation, c));
        sheet_number(&p->sheet, rows);
        sheet_percent_if(&p->sheet, rows > 0, correct / rows);
        sheet_percent_if(&p->sheet, predicted > 0, correct / predicted);
        sheet_percent_if(&p->sheet, rows + predicted > 0,
                         tally_macro_f1_add(&f1, correct, rows + predicted));
    }
    sheet_table_end(&p->sheet);
    begin(p, k, "Mean over the classes", 2, (const char *const[]){"metric", "#value"});
    sheet_words(&p->sheet, "macro F1");
    sheet_percent_if(&p->sheet, f1.classes > 0, f1.sum / f1.classes);
    sheet_table_end(&p->sheet);
}

static void write_regression(report_page *p, size_t k)
{
    static const char *const heads[] = {"metric", "#value"};
    const json_t *evaluation = p->runs[k].verdict;

    begin(p, k, "Regression scores", 2, heads);
    sheet_words(&p->sheet, "R2");
    sheet_number(&p->sheet, json_number_value(json_object_get(evaluation, "r2")));
    sheet_words(&p->sheet, "mean absolute error");
    sheet_number(&p->sheet,
                 json_number_value(json_object_get(evaluation, "mean_absolute_error")));
    sheet_table_end(&p->sheet);
}

tally_status report_write_classes(report_page *p)
{
    sheet_explain(
        &p->sheet,
        "In a confusion matrix, rows are true classes and columns are "
        "predictions. Recall is the share of a class's samples that were "
        "predicted correctly; precision is the share of the predictions of "
        "a class that were correct. F1 is their harmonic mean, and macro F1 its mean over the classes.");
    for (size_t k = 0; k < p->count; k++) {
        size_t n = json_array_size(json_object_get(p->runs[k].verdict, "classes"));

        if (p->runs[k].verdict && n == 0) write_regression(p, k);
        if (n > 0 && n <= SHOWN) write_confusion(p, k, n);
        if (n > 0) write_class_scores(p, k, n);
    }
    return TALLY_OK;
}
