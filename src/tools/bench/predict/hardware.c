/* hardware.c — prints the core and the links that a prediction assumes. */

#include "base/text.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>

static const char *measured(double given)
{
    return isnan(given) ? " (measured)" : "";
}

/* Whether any two ranks are so far apart. */
static bool has_link(const bench_predictor *b, int k)
{
    return b->cluster.node != (k == BENCH_NODE ? 1 : 0);
}

void bench_print_core(const bench_predictor *b)
{
    const bench_plan *p = &b->plan;

    printf("a rank reaches %.1f GFLOP/s in matmul%s and %.1f GB/s from memory%s\n",
           p->core.products / 1e9, measured(b->job->given.core.products),
           p->core.memory / 1e9, measured(b->job->given.core.memory));
}

void bench_print_links(const bench_predictor *b)
{
    const bench_cluster *c = &b->cluster;
    char time[CLI_QUANTITY_MOST];

    for (int k = 0; k < BENCH_LINKS; k++)
        if (has_link(b, k))
            printf("%s: alpha %s, beta %.4f ns per byte%s\n",
                   bench_link_name((bench_link_class)k),
                   cli_words_seconds(c->line[k].alpha, time), 1e9 * c->line[k].beta,
                   b->job->net_words ? "" : " (measured)");
    if (c->node)
        printf("%d rank%s per node%s\n\n", c->node,
               tally_text_plural((uint64_t)c->node),
               c->node == 1 ? "" : ", sharing one link");
    else
        puts("all ranks on one node\n");
}

json_t *bench_describe_links(const bench_predictor *b)
{
    json_t *links = json_array();

    for (int k = 0; k < BENCH_LINKS; k++) {
        const bench_line *l = &b->cluster.line[k];

        if (!has_link(b, k)) continue;
        json_array_append_new(links, json_pack("{s:s s:f s:f}", "link",
                                               bench_link_name((bench_link_class)k),
                                               "alpha_us", 1e6 * l->alpha,
                                               "beta_ns_per_byte", 1e9 * l->beta));
    }
    return links;
}
