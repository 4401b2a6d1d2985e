/* probe.h — loss-landscape and Hessian diagnostics.
 *
 * A probe receives a surface, the mean loss of a set of samples as a function of the
 * weights, and reports scalar metrics and optionally a table.  It may evaluate the loss at
 * other weights, but never changes those of the run.  Probes are collective: all ranks
 * make the same calls in the same order and get bit-identical results. */

#ifndef TALLY_PROBE_H
#define TALLY_PROBE_H

#include "tally/collective.h"
#include "tally/objective.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_surface {
    tally_objective *f;  /* the loss without penalty; all pointers are borrowed */
    const tally_real *w; /* the current weights */
    tally_comm *comm;
    const uint64_t *rows; /* sample indices, the same on all ranks; NULL: no data */
    size_t count;         /* number of samples; 1 without data */
    uint64_t seed;
    double rate, batch; /* next learning rate and global batch size; NAN if none */
    /* During training: the number of steps so far, and in `paid` the cumulative loss,
     * each term taken before its update. Otherwise 0 and NAN. */
    uint64_t steps;
    double paid;
    struct tally_surveyors *ranks; /* private: distributes the samples */
} tally_surface;

enum { TALLY_FIGURES_MOST = 16, TALLY_COLUMNS_MOST = 3 };

typedef struct tally_figure {
    const char *name; /* a string constant, such as "largest" */
    double value;     /* may be infinite */
} tally_figure;

/* The result of a probe. */
typedef struct tally_finding {
    tally_figure figures[TALLY_FIGURES_MOST];
    size_t count;
    /* An optional row-major table. Two columns are a curve; three are a surface over a
     * grid, with the first column varying fastest. The probe allocates `cells` with
     * malloc, and the caller frees it. */
    const char *columns[TALLY_COLUMNS_MOST];
    size_t rows;
    double *cells;
} tally_finding;

/* The options common to all probes; a probe's option struct begins with them. */
typedef struct tally_probe_terms {
    uint64_t every, rows;
} tally_probe_terms;

#define TALLY_PROBE_OPTIONS(rows_)                                                     \
    TALLY_OPTION(COUNT, tally_probe_terms, every, "0", NULL,                           \
                 "steps between measurements as a run trains; 0: once an epoch"),      \
        TALLY_OPTION(COUNT, tally_probe_terms, rows, rows_, NULL,                      \
                     "training rows that are looked at, the same each time; 0: all")

typedef struct tally_probe_ops {
    tally_about about;
    /* Fills `finding`, which is zeroed on entry. Collective. */
    tally_status (*measure)(const void *options, tally_surface *s,
                            tally_finding *finding);
    bool bends;   /* needs Hessian-vector products, which some models lack */
    bool follows; /* reads s->paid, and so works only during training */
} tally_probe_ops;

TALLY_API tally_status tally_register_probe(const tally_probe_ops *ops);

/* *v <- a workspace of `count` contiguous vectors of the length of the weights, which
 * the caller frees with free(*v). If the allocation fails on any rank, all return
 * TALLY_MEMORY. Collective. */
TALLY_API tally_status tally_surface_room(tally_surface *s, size_t count,
                                          tally_real **v);

/* *loss <- the mean loss at the weights `at`, in evaluation mode. Collective. */
TALLY_API tally_status tally_surface_loss(tally_surface *s, const tally_real *at,
                                          double *loss);

/* *loss <- the mean loss in training mode, and g <- its gradient. Collective. */
TALLY_API tally_status tally_surface_slope(tally_surface *s, const tally_real *at,
                                           tally_real *g, double *loss);

/* product <- H v, where H is the Hessian of that loss at s->w. Collective. */
TALLY_API tally_status tally_surface_curve(tally_surface *s, const tally_real *v,
                                           tally_real *product);

/* Adds a scalar metric to the result. Local. */
TALLY_API void tally_tell(tally_finding *finding, const char *name, double value);

#ifdef __cplusplus
}
#endif
#endif
