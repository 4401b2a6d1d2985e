/* generate.c — a model of texts that goes on with one, token by token.
 *
 *     p <- softmax(z of the last token)       z: what the model says of the page
 *     draw the next one from p^(1/T), among the k likeliest, and add it to the page
 *
 * The page is the latest tokens, at most as many as a row of training had.  When it is full
 * the next one begins with its latter half: places are counted from the start of a page, so
 * what is known of a token holds as long as the page does.  A model whose places see each
 * other by attention alone reads each token once a page (model/kv_cache.c); others read the
 * whole page for each. */

#include "tools/inference/generate.h"

#include "base/status.h"
#include "data/text/text.h"
#include "kernels/random/random.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/folder.h"
#include "run/config/config.h"
#include "run/predictions.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- the page as a source of one row ---- */

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const tally_author *a = s->inner;

    (void)split;
    (void)rows;
    (void)n;
    for (size_t i = 0; i < a->length; i++)
        x[i] = i < a->count ? (tally_real)a->page[i] : 0;
    memset(label, 0, a->length * sizeof *label);
    return TALLY_OK;
}

static const tally_source_ops page = {
    .about = {.name = "page", .brief = "the latest tokens", .paper = ""},
    .fetch = fetch,
};

/* a->z <- what the model says comes after each token of the page. */
static tally_status read_page(tally_author *a)
{
    static const uint64_t row = 0;

    return tally_answers_ask(
        &a->model, a->w,
        (tally_samples){.split = TALLY_TEST, .rows = &row, .count = 1, .weight = 1},
        a->z, NULL);
}

/* ---- opening ---- */

static tally_status read_description(tally_author *a, const char *path,
                                     const json_t *description)
{
    json_t *schema = json_object_get(description, "schema");

    if (!json_object_get(schema, "tokens"))
        return TALLY_FAIL(OPTION,
                          "%s was not trained on a text, as by --data text:file=FILE; "
                          "tally predict answers rows",
                          path);
    char *text = json_dumps(schema, JSON_COMPACT);
    if (!text) return TALLY_FAIL(MEMORY, "no memory for a vocabulary");
    tally_status status = tally_tokens_parse(&a->tokens, text);
    free(text);
    TALLY_TRY(status);
    TALLY_TRY(tally_config_read(&a->run, path, description, NULL));
    TALLY_TRY(tally_config_resolve(&a->run));
    return tally_text_length(a->run.options->data, &a->length);
}

static tally_status open_model(tally_author *a)
{
    size_t classes = a->tokens.count;

    a->source = (tally_source){.ops = &page,
                               .features = a->length,
                               .labels = a->length,
                               .classes = classes,
                               .test_count = 1,
                               .inner = a};
    const tally_config *o = a->run.options;

    TALLY_TRY(tally_answers_open(&a->model, o->compute, o->model, &a->source, 1));
    a->page = calloc(a->length, sizeof *a->page);
    a->room = tally_allocate(classes, sizeof *a->room);
    return a->page && a->room ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a page");
}

/* What a model of pages says after the first token must not depend on the last one. */
static tally_status check_order(tally_author *a)
{
    size_t bytes = a->tokens.count * sizeof *a->z;

    if (a->length == 1 || a->tokens.count == 1) return TALLY_OK;
    a->count = a->length;
    TALLY_TRY(read_page(a));
    memcpy(a->room, a->z, bytes);
    a->page[a->length - 1] = 1;
    TALLY_TRY(read_page(a));
    a->count = 0;
    if (memcmp(a->room, a->z, bytes) == 0) return TALLY_OK;
    return TALLY_FAIL(
        UNSUPPORTED,
        "model %.100s sees the tokens that it is to tell, and has learned "
        "to copy them: a transformer writes",
        a->run.options->model);
}

/* By tokens where that can be, else by pages. */
static tally_status open_reader(tally_author *a)
{
    tally_status status = tally_token_reader_open(&a->reader, &a->model);

    if (status && status != TALLY_UNSUPPORTED) return status;
    a->z = tally_allocate((a->reader ? 1 : a->length) * a->tokens.count, sizeof *a->z);
    if (!a->z) return TALLY_FAIL(MEMORY, "no memory for %zu places", a->length);
    if (a->reader) return TALLY_OK;
    tally_error_clear();
    return check_order(a);
}

tally_status tally_author_open(tally_author *a, const char *run, char *why, size_t most)
{
    json_t *description;

    TALLY_TRY(tally_description_read(&description, run));
    tally_status status = read_description(a, run, description);
    json_decref(description);
    TALLY_TRY(status);
    TALLY_TRY(open_model(a));
    TALLY_TRY(tally_answers_weights(&a->model, run, &a->w, why, most));
    return open_reader(a);
}

void tally_author_close(tally_author *a)
{
    tally_token_reader_close(a->reader);
    tally_objective_close(&a->model);
    tally_tokens_close(&a->tokens);
    tally_config_close(&a->run);
    free(a->w);
    free(a->z);
    free(a->room);
    free(a->page);
    *a = (tally_author){0};
}

/* ---- reading ---- */

static void append(void *context, const uint32_t *token, size_t n)
{
    tally_author *a = context;

    for (size_t i = 0; i < n; i++) {
        if (a->count == a->length) {
            a->count = a->length / 2;
            a->known = 0;
            memcpy(a->page, a->page + a->length - a->count, a->count * sizeof *a->page);
        }
        a->page[a->count++] = token[i];
    }
}

tally_status tally_author_read(tally_author *a, tally_passage text)
{
    return tally_tokens_encode(&a->tokens, "the prompt", text,
                               (tally_token_sink){append, a});
}

/* *z <- what the model says comes after the page. */
static tally_status read_tokens(tally_author *a, tally_real **z)
{
    *z = a->reader ? a->z : a->z + (a->count - 1) * a->tokens.count;
    if (!a->reader) return read_page(a);
    for (; a->known < a->count; a->known++)
        TALLY_TRY(tally_token_reader_read(a->reader, a->w, a->known, a->page[a->known],
                                          a->z));
    return TALLY_OK;
}

/* ---- writing ---- */

/* The k-th largest of v[0..n), which it reorders: Hoare, Algorithm 65: Find, 1961. */
static tally_real find_kth(tally_real *v, size_t n, size_t k)
{
    ptrdiff_t first = 0, last = (ptrdiff_t)n - 1, wanted = (ptrdiff_t)k - 1;

    while (first < last) {
        const tally_real pivot = v[wanted];
        ptrdiff_t i = first, j = last;

        while (i <= j) {
            while (v[i] > pivot)
                i++;
            while (v[j] < pivot)
                j--;
            if (i > j) break;
            tally_real other = v[i];

            v[i++] = v[j];
            v[j--] = other;
        }
        if (j < wanted) first = i;
        if (wanted < i) last = j;
    }
    return v[wanted];
}

/* p[0..n): probabilities, of which the best is p[best]. */
static uint32_t draw(tally_author *a, const tally_drawing *d, const tally_real *p,
                     size_t best)
{
    size_t n = a->tokens.count, i = 0;
    tally_real least = 0;
    double sum = 0;

    if (d->temperature == 0) return (uint32_t)best;
    if (d->top_k && d->top_k < n) {
        memcpy(a->room, p, n * sizeof *p);
        least = find_kth(a->room, n, (size_t)d->top_k);
    }
    for (size_t k = 0; k < n; k++) {
        double share =
            p[k] < least ? 0 : pow((double)(p[k] / p[best]), 1 / d->temperature);

        a->room[k] = (tally_real)share;
        sum += (double)a->room[k];
    }
    double left = sum * tally_random_uniform(d->seed, TALLY_FOR_WRITING, a->written, 0);
    while (i < n && (left -= (double)a->room[i]) >= 0)
        i++;
    return (uint32_t)(i < n ? i : best);
}

/* Behind a line end, if the vocabulary has one. */
static tally_status begin_line(tally_author *a)
{
    tally_status status = tally_author_read(a, (tally_passage){"\n", 1});

    if (status != TALLY_FORMAT) return status;
    tally_error_clear();
    append(a, &(uint32_t){0}, 1);
    return TALLY_OK;
}

tally_status tally_author_write(tally_author *a, const tally_drawing *d,
                                uint32_t *token)
{
    size_t n = a->tokens.count;
    tally_real *z;

    if (a->count == 0) TALLY_TRY(begin_line(a));
    TALLY_TRY(read_tokens(a, &z));
    size_t best = tally_answers_weigh(a->run.options->loss, z, n);
    if (!isfinite(z[best]) || !(z[best] > 0))
        return TALLY_FAIL(DIVERGED, "the weights of this run are not finite");
    *token = draw(a, d, z, best);
    a->written++;
    append(a, token, 1);
    return TALLY_OK;
}
