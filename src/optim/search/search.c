/* search.c — the family of hyperparameter searches, and their common code. */

#include "optim/search/search.h"

#include "kernels/random/random.h"

#include <math.h>

static const tally_about *const members[] = {
#define SEARCH(name) &tally_search_##name.about,
#include "optim/search/list.def"
#undef SEARCH
    NULL};

const tally_family tally_search_family = {
    .name = "search",
    .flag = "--search",
    .brief = "hyperparameter search method of tally tune",
    .members = members,
};

tally_status tally_search_open(tally_search *s, const char *spec)
{
    const tally_about *about;

    TALLY_TRY(tally_family_open(&tally_search_family, spec, &about, &s->options));
    s->ops = (const tally_search_ops *)(const void *)about;
    return TALLY_OK;
}

void tally_search_close(tally_search *s)
{
    if (s->ops) tally_options_close(&s->ops->about, s->options);
    s->ops = NULL;
}

tally_status tally_search_start(tally_search *s, size_t i)
{
    tally_trial *t = &s->trials[i];
    char text[TALLY_CHOSEN_MOST];

    *t = (tally_trial){
        .loss = (double)INFINITY, .accuracy = (double)NAN, .seconds = (double)NAN};
    for (size_t k = 0; k < TALLY_RUNGS_MOST; k++)
        t->judged[k] = (double)NAN;
    TALLY_TRY(s->ops->propose(s, i));
    for (size_t d = 0; d < s->range_count; d++) {
        tally_range_print(&s->ranges[d], t->at[d], text);
        tally_range_find(&s->ranges[d], text, &t->at[d]);
    }
    t->state = TALLY_TRIAL_RUNNING;
    return TALLY_OK;
}

static bool succeeded(const tally_trial *t)
{
    return t->state == TALLY_TRIAL_ENDED && isfinite(t->loss);
}

const tally_trial *tally_search_best(const tally_search *s)
{
    const tally_trial *best = NULL;

    for (size_t i = 0; i < s->count; i++) {
        const tally_trial *t = &s->trials[i];

        if (succeeded(t) && (!best || t->loss < best->loss)) best = t;
    }
    return best;
}

size_t tally_search_observations(const tally_search *s, double *x, double *y)
{
    double worst = -(double)INFINITY;
    size_t n = 0;

    for (size_t i = 0; i < s->count; i++)
        if (succeeded(&s->trials[i])) worst = fmax(worst, s->trials[i].loss);
    for (size_t i = 0; i < s->count; i++) {
        const tally_trial *t = &s->trials[i];

        if (t->state != TALLY_TRIAL_ENDED) continue;
        for (size_t d = 0; d < s->range_count; d++)
            x[n * s->range_count + d] = t->at[d];
        y[n++] = isfinite(t->loss) ? t->loss : isfinite(worst) ? worst : 0;
    }
    return n;
}

/* The rank of v[i] among the values; ties go by index. */
static size_t below(const double *v, size_t n, size_t i)
{
    size_t count = 0;

    for (size_t k = 0; k < n; k++)
        count += v[k] < v[i] || (v[k] == v[i] && k < i);
    return count;
}

tally_loss_transform tally_loss_transform_fit(double *y, size_t n)
{
    tally_loss_transform view = {.least = y[0]};

    for (size_t i = 0; i < n; i++)
        view.least = fmin(view.least, y[i]);
    for (size_t i = 0; i < n; i++)
        if (below(y, n, i) == n / 2) view.half = y[i] - view.least;
    if (!(view.half > 0)) view.half = 1; /* the median equals the minimum */
    for (size_t i = 0; i < n; i++)
        y[i] = log1p((y[i] - view.least) / view.half);
    return view;
}

double tally_loss_transform_invert(tally_loss_transform view, double y)
{
    return view.least + view.half * expm1(y);
}

tally_status tally_search_draw(tally_search *s, size_t i)
{
    for (size_t d = 0; d < s->range_count; d++)
        s->trials[i].at[d] = tally_random_uniform(s->seed, TALLY_FOR_TRIALS, i, d);
    return TALLY_OK;
}
