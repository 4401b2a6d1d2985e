/* evaluation.c — prints a confusion matrix or regression scores, as text and as JSON. */

#include "tools/console/eval/evaluation.h"

#include "base/allocation.h"
#include "base/file.h"
#include "run/checkpoint/checkpoint.h"
#include "tools/console/json.h"
#include "tools/console/words.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

enum { NAME_MOST = 24, SHOWN = 20 }; /* characters of a name; classes in a table */

/* Truncates a class name and replaces its control characters. */
static void shorten(const tally_evaluation *v, size_t i, char name[NAME_MOST + 1])
{
    snprintf(name, NAME_MOST + 1, "%s", json_string_value(json_array_get(v->names, i)));
    size_t n = strlen(name);
    while (n > 0 && (name[n - 1] & 0xc0) == 0x80) /* not half a character */
        n--;
    if (n > 0 && (unsigned char)name[n - 1] >= 0xc0 && strlen(name) == NAME_MOST)
        name[n - 1] = '\0';
    for (char *p = name; *p; p++)
        if (iscntrl((unsigned char)*p)) *p = '?';
}

/* Columns on a terminal: bytes that begin a character. */
static int width_of(const char *name)
{
    int width = 0;

    for (; *name; name++)
        width += (*name & 0xc0) != 0x80;
    return width;
}

static double share(uint64_t part, uint64_t of)
{
    return of ? 100 * (double)part / (double)of : 0;
}

static uint64_t sum(const tally_evaluation *v, size_t i, bool column)
{
    uint64_t total = 0;

    for (size_t k = 0; k < v->classes; k++)
        total += v->confusion[column ? k * v->classes + i : i * v->classes + k];
    return total;
}

static void print_name(FILE *to, const char *name, int width)
{
    fprintf(to, "%*s%s", width - width_of(name), "", name);
}

void cli_evaluation_print(FILE *to, const tally_evaluation *v)
{
    char name[NAME_MOST + 1];
    int widest = 8;

    if (v->classes == 1)
        fprintf(to, "RMSE %.6g, R2 %.4f, mean absolute error %.6g\n", v->rmse, v->r2,
                v->absolute);
    if (!isnan(v->macro_f1)) fprintf(to, "macro F1 %.2f %%\n", 100 * v->macro_f1);
    if (v->classes < 2 || v->classes > SHOWN) return;
    for (size_t i = 0; i < v->classes; i++) {
        shorten(v, i, name);
        if (width_of(name) > widest) widest = width_of(name);
    }
    print_name(to, "true\\pred", widest + 2);
    for (size_t i = 0; i < v->classes; i++) {
        shorten(v, i, name);
        print_name(to, name, widest + 1);
    }
    fprintf(to, "  recall\n");
    for (size_t i = 0; i < v->classes; i++) {
        shorten(v, i, name);
        print_name(to, name, widest + 2);
        for (size_t k = 0; k < v->classes; k++)
            fprintf(to, "%*llu", widest + 1,
                    (unsigned long long)v->confusion[i * v->classes + k]);
        fprintf(to, " %5.1f %%\n",
                share(v->confusion[i * (v->classes + 1)], sum(v, i, false)));
    }
    print_name(to, "precision", widest + 2);
    for (size_t i = 0; i < v->classes; i++)
        fprintf(to, "%*.1f %%", widest - 1,
                share(v->confusion[i * (v->classes + 1)], sum(v, i, true)));
    fputc('\n', to);
}

tally_status cli_evaluation_json(json_t *to, const tally_evaluation *v)
{
    int bad = 0;

    if (v->classes == 1) {
        bad |= json_object_set_new(to, "rmse", cli_json_number(v->rmse));
        bad |= json_object_set_new(to, "r2", cli_json_number(v->r2));
        bad |= json_object_set_new(to, "mean_absolute_error",
                                   cli_json_number(v->absolute));
    }
    if (!isnan(v->macro_f1))
        bad |= json_object_set_new(to, "macro_f1", cli_json_number(v->macro_f1));
    if (v->classes > 1) {
        json_t *rows = json_array();

        for (size_t i = 0; i < v->classes; i++) {
            json_t *row = json_array();

            for (size_t k = 0; k < v->classes; k++)
                json_array_append_new(
                    row, json_integer((json_int_t)v->confusion[i * v->classes + k]));
            json_array_append_new(rows, row);
        }
        bad |= json_object_set(to, "classes", v->names);
        bad |= json_object_set_new(to, "confusion", rows);
    }
    return bad ? TALLY_FAIL(MEMORY, "no memory for the score as JSON") : TALLY_OK;
}

/* ---- in the run folder ---- */

static tally_status write(const tally_run *run, tally_split split,
                          const tally_evaluation *v)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *json =
        json_pack("{s:s, s:I, s:I}", "split", split == TALLY_TEST ? "test" : "validate",
                  "step", (json_int_t)run->step, "samples", (json_int_t)v->count);

    TALLY_TRY(cli_evaluation_json(json, v));
    TALLY_SCOPED char *text = json_dumps(json, JSON_COMPACT);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the confusion matrix");
    TALLY_TRY(tally_lock_confirm(run->folder->lock));
    TALLY_TRY(tally_path(path, "%s/verdict.json", tally_folder_path(run->folder)));
    return tally_file_replace(path, text, strlen(text));
}

void cli_evaluation_save(tally_run *run)
{
    tally_split split = run->sampler.test_count ? TALLY_TEST : TALLY_VALIDATE;
    tally_evaluation v = {0};

    if (!run->folder || !run->crew || run->source.classes > TALLY_CONFUSION_MOST ||
        (split == TALLY_VALIDATE && !run->sampler.validate_count))
        return;
    tally_status status = tally_evaluation_open(&v, run, split);
    if (!status && v.classes && tally_folder_is_keeper(run->folder))
        status = write(run, split, &v);
    if (status && run->comm->rank == 0)
        cli_say(stderr, "tally: warning: the report will have no confusion matrix: ",
                tally_error_sentence());
    tally_error_clear();
    tally_evaluation_close(&v);
}
