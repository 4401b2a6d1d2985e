/* admm.h — a net cut into layers, and the variables that stand between them.
 *
 * What the methods of this folder have in common: layers, memory, the updates that are
 * descent along one block, and the solution for the last z.  One method is one file.
 *
 * Samples are rows here, so the paper's W p is p W^T.  n is the number of rows that
 * this rank holds.  The paper's layer l is layers[l - 1]. */

#ifndef TALLY_TRAINER_ADMM_ADMM_H
#define TALLY_TRAINER_ADMM_ADMM_H

#include "tally/codec.h"
#include "tally/collective.h"
#include "tally/run.h"

#include "base/allocation.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/records/fold.h"
#include "comm/nodes.h"
#include "train/admm/loops.h"
#include "train/common/cost.h"
#include "train/common/stages/evaluate.h"
#include "train/common/stages/quantizer.h"
#include "train/other/pipeline/message.h"

enum { ADMM_LAYERS_MOST = 1024 };

typedef enum admm_kind { ADMM_PDADMM, ADMM_DLADMM, ADMM_MDLAM, ADMM_ALTMIN } admm_kind;

typedef enum admm_step_kind { ADMM_EXACT, ADMM_DOUBLE } admm_step_kind;

typedef enum admm_variant { ADMM_SPEC, ADMM_RELEASED } admm_variant;

typedef enum admm_quantize {
    ADMM_NONE,
    ADMM_P,
    ADMM_PQ,
    ADMM_Q,
    ADMM_CHANGE
} admm_quantize;

typedef enum admm_init { ADMM_NORMAL, ADMM_MIRRORED, ADMM_RIDGE } admm_init;

/* The options of the trainer: src/train/admm/admm.c documents each.  nu, rho, mu,
 * deviation and first are NAN until set: the method has its own. */
typedef struct admm_options {
    int method, step, variant, quantize, init;
    double nu, rho, mu;
    tally_sizes grow, iterations;
    double deviation, first, input_norm;
    uint64_t bits, levels;
    double low, high;
    double eps, eps_least;
    uint64_t refresh, every, groups;
    bool check, precondition, refit;
    double flops, nap_flops;
} admm_options;

/* The sums of one layer that make up Lagrangian, objective and residual. */
typedef struct admm_terms {
    double risk;       /* R(z_L); 0 of other layers */
    double fit;        /* |W p + b - z|^2 */
    double ridge;      /* |W|^2 */
    double activation; /* |q - f(z)|^2, of dlADMM |a - f(z)|^2 */
    double dual;       /* <u, p - q>, of dlADMM <u, z - W a - b> */
    double residual;   /* |p - q|^2, of dlADMM that of the last fit; mDLAM: the most
                          that |a - f(z)| is */
} admm_terms;

/* What a step of p measures next. */
typedef enum admm_phase { ADMM_CURVATURE, ADMM_TRIAL, ADMM_MOVED } admm_phase;

typedef struct admm_layer {
    size_t index; /* the paper's l, from 1 */
    size_t in, out;
    admm_branch f;     /* what follows it; the last has none */
    tally_real *w, *b; /* out × in and out values of the run's vector */
    int owner;         /* the group that updates it */

    /* Of the owner: n × in, and n × out. */
    tally_real *p; /* the input; a of dlADMM and mDLAM; of layer 1: the samples */
    tally_real *y; /* W p, kept as W and p move */
    tally_real *z;
    tally_real *q, *u; /* pdADMM: all but the last; dlADMM: u of the last */
    /* mDLAM: W and p one iteration ago; room to come back to; the box of p. */
    tally_real *old_w, *old_p, *last_w, *last_y, *last_p, *low, *high;

    /* Workspace of its steps: those of the admm, unless layers step together. */
    tally_real *g, *gw, *gradient, *trial;
    void *codes; /* of a quantized step of p that stays on this rank */
    admm_phase phase;

    /* preconditioner.c: m, H (NULL: the identity), D and D m. */
    tally_real *mean, *inverse, *direction, *bias_direction;
    double *residual_sums;  /* the columns of y + b - z; NULL without precondition */
    bool has_residual_sums; /* from a step of p until the step of b */

    /* The neighbours' side of its two cuts: theirs, or the copies of remote ones. */
    tally_real *q_below, *u_below, *p_above;
    tally_real *q_copy, *u_copy, *p_copy;
    double tau, theta; /* the last steps were 1 / tau and 1 / theta */
    double moved;      /* |d|^2 of the last step of p or W */
    admm_terms terms;  /* pdADMM: of a hidden layer, but the ridge; once measured */
    bool measured;
} admm_layer;

/* Layers that take the same step together, so that their sums over a team travel at once.
 * More than one only if a->together. */
typedef struct admm_layers {
    admm_layer *const *at;
    size_t count;
} admm_layers;

typedef struct admm admm;
typedef struct admm_refit admm_refit;

/* What a method takes where the user says nothing. */
typedef struct admm_defaults {
    double nu, rho, mu, deviation, first;
} admm_defaults;

typedef struct admm_method {
    const char *name;
    admm_defaults defaults;
    double sweeps;         /* the work of an iteration, in units of admm_layer_flops */
    bool sequential;       /* a sweep through the layers: the pipeline is one rank */
    bool residual_is_most; /* over entries, not a sum of squares */
    /* Of each layer in an iteration; and sums over a team for each of them. */
    int weight_updates, scalar_sums;
    /* Optional: memory that the method has beside p, y and z. */
    void (*open)(admm *a);
    tally_status (*iterate)(admm *a, uint64_t iteration);
    tally_status (*settle)(admm *a); /* optional: nothing is under way afterwards */
    void (*measure)(admm *a, const admm_layer *l, admm_terms *t);
    /* Adds one layer's share of the Lagrangian (of mDLAM: of F). */
    double (*lagrangian)(const admm *a, const admm_terms *t);
    double (*objective)(const admm *a, const admm_terms *t);
    /* Whether it is proved that the Lagrangian never rises with these options. */
    bool (*descends)(const admm *a);
} admm_method;

extern const admm_method admm_pdadmm, admm_dladmm, admm_mdlam, admm_altmin;

/* The sizes of two groups differ by at most 1, so a rank's rows are on at most 3 ranks of the other. */
enum { ADMM_PEERS_MAX = 3 };

/* One direction of one cut: values, or the codes of values on the grid. */
typedef struct admm_wire {
    pipeline_message messages[ADMM_PEERS_MAX];
    void *codes; /* NULL: the values themselves travel */
} admm_wire;

/* What survives from one iteration to the next beside the layers' variables. */
typedef struct admm_scalars {
    double nu, rho;
    double lagrangian; /* after the iteration before; INFINITY: a stage begins */
    double cost[2];    /* released: the two last training costs */
    double s;          /* mDLAM: Nesterov's scalar */
    double omega;      /* mDLAM: what it extrapolates by */
    double eps;        /* mDLAM: half the width of the box */
} admm_scalars;

struct admm {
    const tally_objective *net; /* borrowed, as are its weights and its sampler */
    tally_real *w;
    const tally_sampler *sampler;
    const admm_options *o;
    const admm_method *method;
    tally_comm *comm;
    const tally_nodes *rank_order; /* in which groups are consecutive */
    /* A group has a block of layers, and each of its team_size members a share of the rows. */
    int group, groups, member, team_size;
    tally_comm *team; /* the ranks that share a block, each with rows of its own; NULL:
                         none */
    bool between_hosts;
    bool together;   /* the team's layers take each step together */
    tally_sum *sums; /* owned: of the team, one for each layer that steps at a time */
    size_t sum_count;
    tally_merge scalar_sums;
    size_t n;             /* rows here */
    size_t total;         /* rows of the whole team */
    const int32_t *label; /* n */
    bool squared_error;   /* R; otherwise cross-entropy */
    /* With input_norm, layer 1 starts and is penalized as if it read (x - mean) / scale. */
    tally_real *input_mean; /* NULL: as it is */
    double input_scale;
    tally_real *x;    /* n × layers[0].in; NULL without layer 1 */
    tally_real *gram; /* X X^T: n × n; NULL where it would not pay */

    admm_layer *layers;   /* owned */
    size_t count, widest; /* the latter: the most outputs that one has */
    admm_layer **chain;   /* owned: the layers of the present stage, depth of them */
    size_t depth;
    size_t first, end; /* [first, end) of the chain are this rank's */

    admm_scalars *scalars;                /* part of the state */
    tally_codec grid;                     /* open when something is quantised */
    void *codes;                          /* room for rounding */
    void *start_codes;                    /* of a new layer's q, with quantize=change */
    admm_wire p_down, p_up, q_up, q_down; /* p to the rank below, from above; q ... */
    tally_request *weight_requests;       /* owned: two for each rank, of weights.c */
    tally_real *r, *g, *gw; /* room: n × out, n × in, n × out of the widest */
    tally_real *gradient;   /* room: the longest W */
    tally_real *trial;      /* room: n × the widest */
    double *column;         /* room of the last z, and of sums over the team */
    tally_real *centered;   /* workspaces of preconditioner.c */
    double *factor;
    bool has_input_preconditioner; /* that of layer 1, whose inputs never change */
    admm_refit *refit;             /* workspace of refit.c; NULL on all ranks but one */
    uint64_t iteration;
    /* check: the layer before its step, and how large the terms of the sum were. */
    double before, size;
    tally_real *before_z, *before_b, *before_grid;
    bool arriving;      /* q of the layer below is on its way */
    size_t pulled_rows; /* of the first layer: those whose r W was computed meanwhile */
    /* Seconds in which messages were on their way: while this rank computed, and while
     * it waited; when they were last added up. */
    double hidden, exposed, seen;
    double nap_end;    /* cost.c: when the FLOPs so far are due at nap_flops */
    bool is_late;      /* by a whole iteration: this rank is slower than that */
    tally_spent spent; /* encode, wait, decode: of this process */

    tally_arena arena;  /* holds all that is owned here, and all room */
    tally_state *state; /* what a checkpoint holds; borrowed, filled by admm_keep */
    tally_slot *slots;  /* owned */
    char (*names)[TALLY_NAME_MOST]; /* owned */
    double *counted; /* borrowed; if set, bytes are counted instead of allocated */
};

/* Whether the layer below is another rank's. */
static inline bool admm_is_first(const admm *a, const admm_layer *l)
{
    return a->first > 0 && a->chain[a->first] == l;
}

/* ---- methods.c: methods and ranks ---- */

const admm_method *admm_method_of(const admm_options *o);

/* The most equal groups of ranks that the layers and o->groups allow; a group has a block of layers.
 * If that is one group, the groups have unequal sizes instead, except with a fixed grid. */
int admm_count_groups(const admm_options *o, int ranks, size_t layers);

/* The positions of a group's ranks, among so many.  The first groups may have one more than the others. */
static inline tally_span admm_group_ranks(int ranks, int groups, int group)
{
    return tally_shard((uint64_t)ranks, group, groups);
}

/* ---- problem.c: memory ---- */

/* What is known of a layer before anything is allocated. */
typedef struct admm_shape {
    size_t in, out;
    admm_branch f;
    tally_real *w, *b;
    int owner;
    bool last; /* no activation, but R(z) follows it */
} admm_shape;

/* label: n of them, borrowed; a->o, a->method, a->comm and a->state are set.  Local. */
tally_status admm_open(admm *a, const admm_shape *shapes, size_t count, size_t n,
                       const int32_t *label);
void admm_close(admm *a);

/* Zeroed memory that a checkpoint does not hold; freed by admm_close.  Here and in
 * admm_keep, a failure gives NULL and is noted in a->arena. */
tally_real *admm_room(admm *a, size_t count);
void *admm_workspace(admm *a, size_t count, size_t size);

/* Once a->x is filled: what can be computed of it beforehand.  Local. */
tally_status admm_take_samples(admm *a);

/* Zeroed memory that a checkpoint holds: `count` values, named "z3". */
tally_real *admm_keep(admm *a, const char *name, size_t index, size_t count);

/* The same for values that belong to no sample, and are equal within a team. */
tally_real *admm_keep_replicated(admm *a, const char *name, size_t index, size_t count);

/* The factor of a layer's |W|^2 in the ridge. */
static inline double admm_ridge_factor(const admm *a, const admm_layer *l)
{
    return l->index == 1 ? a->input_scale * a->input_scale : 1;
}

static inline double admm_mu(const admm *a, const admm_layer *l)
{
    return a->o->mu * admm_ridge_factor(a, l);
}

/* Of quantize=change. */
static inline stage_quantizer admm_quantizer(const admm_options *o, size_t rows,
                                             size_t width)
{
    return (stage_quantizer){.rows = rows, .width = width, .bits = (unsigned)o->bits};
}

/* Of a layer's first q, which is larger than any later change.  Floats, unless quantize=change. */
static inline stage_quantizer admm_start_quantizer(const admm_options *o, size_t rows,
                                                   size_t width)
{
    const unsigned bits = o->bits > 2 ? 8 : 4;

    return (stage_quantizer){
        .rows = rows, .width = width, .bits = o->quantize == ADMM_CHANGE ? bits : 0};
}

/* The rows of a block that stays in the cache during several elementwise passes. */
static inline size_t admm_cached_rows(size_t width)
{
    enum { VALUES = 1 << 14 };

    return width < VALUES ? VALUES / width : 1;
}

/* f(z) of a layer, one by one. */
static inline tally_real admm_apply(const admm_layer *l, tally_real z)
{
    if (z > 0) return l->f.steps ? 1 : z;
    return l->f.slope * z;
}

/* ---- net.c: which nets ---- */

/* shapes[0..*count) <- the run's dense layers; at most ADMM_LAYERS_MOST.  Refuses a
 * net, a loss or a penalty that has no closed form.  Local. */
tally_status admm_read_net(const admm *a, admm_shape *shapes, size_t *count);

/* Reads only the sizes of the dense layers, and returns their number.  It refuses nothing. */
size_t admm_read_sizes(const tally_layer *l, size_t layers, admm_shape *shapes);

/* ---- samples.c ---- */

/* a->x, if it is there, and label <- those training rows, in the order of the seed;
 * then admm_take_samples.  Local. */
tally_status admm_fetch_samples(admm *a, tally_span share, int32_t *label);

/* ---- growth.c: when which layers train ---- */

/* Stage s trains depth[s] layers, in the steps [begins[s], begins[s + 1]). */
typedef struct admm_growth {
    size_t stages, depth[TALLY_SIZES_MOST + 1];
    uint64_t begins[TALLY_SIZES_MOST + 2];
} admm_growth;

/* A net whose hidden widths differ cannot grow by identities: one stage. */
void admm_plan_growth(admm_growth *plan, const admm_options *o,
                      const admm_shape *shapes, size_t count);
size_t admm_stage_at(const admm_growth *plan, uint64_t step);

/* Stage 0 draws all that train and makes the others the identity; a later stage draws
 * the last layer again, and the last stage makes it the first rows of the identity. */
tally_status admm_start_weights(admm *a, uint64_t seed, size_t stage, bool last_stage);

/* ---- ridge_start.c ---- */

/* Replaces the first units of the hidden layers, which have been drawn mirrored.  Collective over the team. */
tally_status admm_start_from_ridge(admm *a);

/* ---- stage.c: the variables of layers that begin to train ---- */

/* f(z) of the layer. */
void admm_activate(const admm *a, const admm_layer *l, tally_real *to);

typedef enum admm_output { ADMM_ZERO, ADMM_SIGNS, ADMM_FORWARD } admm_output;

/* The chain <- layers 1 .. depth-1 and the last one.  Local. */
void admm_link(admm *a, size_t depth);

/* The first `kept` layers of the chain keep their variables; those after them start
 * from the weights they have: p = q below, z = W p + b, q = f(z), and the last z as
 * `output` says.  All u = 0.  Collective over the pipeline. */
tally_status admm_begin(admm *a, size_t kept, admm_output output);

/* The copies of remote neighbours <- what their owners hold.  Collective. */
tally_status admm_meet(admm *a);

/* ---- team.c: ranks that share layers; each does nothing without a team ---- */

/* a->team is set; the last close it.  Collective over the team. */
tally_status admm_open_team(admm *a);
void admm_close_team(admm *a);
/* sums[0..count) <- their sums over the team, in rank order; count: at most the outputs of
 * the layers that step together, or 2 for each of them, or 4. */
tally_status admm_sum_team(admm *a, double *sums, size_t count);
/* The gradient of the W of layers.at[i] <- its sum over the team, once all have been waited for. */
tally_status admm_start_gradient_sum(admm *a, admm_layers layers, size_t i);
tally_status admm_wait_for_gradients(admm *a, admm_layers layers);
/* count: at most the length of a W or of a preconditioner. */
tally_status admm_sum_values(admm *a, tally_real *v, size_t count);

/* ---- preconditioner.c ---- */

enum { ADMM_MAX_INVERTED_INPUTS = 2048 };

/* The values in H; 0 if such a layer has none. */
static inline size_t admm_preconditioner_size(const admm_options *o, size_t inputs)
{
    return o->precondition && inputs <= ADMM_MAX_INVERTED_INPUTS ? inputs * inputs : 0;
}

void admm_open_preconditioners(admm *a);

/* Collective over the team. */
tally_status admm_update_preconditioner(admm *a, const admm_layer *l);

/* D from l->gradient, and l->gw <- D p.  Returns |D (p - m)|^2 of this rank's rows. */
double admm_precondition(const admm *a, const admm_layer *l);

/* fit: that, summed over the team.  b must be at its minimum. */
void admm_take_preconditioned_step(const admm *a, admm_layer *l, double fit);

/* ---- blocks.c: updates along one block; double sums, the same bits everywhere ---- */

double admm_dot(const tally_real *a, const tally_real *b, size_t n);

typedef struct admm_factors {
    const tally_real *a, *b;
    size_t n;
} admm_factors;

/* Two dot products.  Each is summed in order, so it has one thread. */
void admm_two_dots(admm_factors first, admm_factors second, double sums[2]);

/* The loops as compiled for the instruction set in use. */
const admm_loops *admm_loops_used(void);

/* a->r <- scale (y + b - z) - minus;  minus: n × out or NULL. */
void admm_residual(admm *a, const admm_layer *l, double scale, const tally_real *minus);

/* y <- W p. */
void admm_product(const admm *a, const admm_layer *l);

/* y <- y + factor gw, for a step of p. */
void admm_move_product(admm *a, admm_layer *l, double factor);

/* g <- nu (y + b - z) W of these rows. */
void admm_pull_back(admm *a, const admm_layer *l, tally_span rows, tally_real *g);

/* tau for a curvature of `ratio` along the gradient; INFINITY: do not move. */
double admm_step(const admm *a, double ratio);

/* x moves against g = l->g + r W, where a->r holds scale (W x + b - z), the objective's
 * curvature is scale |W d|^2 + pull |d|^2, and l->g the gradient of the rest.  Then
 * y = W x again.  bound: where x must stay, or NULL. */
typedef struct admm_bound {
    bool grid;                    /* the levels of a->grid; else the box */
    const tally_real *low, *high; /* n × in */
} admm_bound;

tally_status admm_move_input(admm *a, admm_layer *l, double scale, double pull,
                             const admm_bound *bound);

/* The same, once each l->g is the whole of g. */
tally_status admm_descend_inputs(admm *a, admm_layers layers, double scale, double pull,
                                 const admm_bound *bound);

/* a of layer l moves by admm_move_input, with r = scale (W a + b - z) - minus of the layer
 * above and the penalty nu/2 |a - f(z)|^2.  For methods without a cut. */
tally_status admm_move_activation(admm *a, admm_layer *l, double scale,
                                  const tally_real *minus);

/* W moves against G = r^T p + mu W, where r = scale (W p + b - z) - minus.  The ridge mu
 * is part of the curvature that theta must cover, or (proximal) of the step alone. */
tally_status admm_move_weights(admm *a, admm_layers layers, double scale,
                               const tally_real *minus, bool proximal);

/* b <- b - mean over rows of that r / scale: the exact minimiser. */
tally_status admm_move_biases(admm *a, admm_layers layers, double scale,
                              const tally_real *minus);

/* The steps of a sequential method, for one layer and with their entry in the trace.  The last z is solved for
 * by admm_solve_output, and any other by admm_solve_hidden. */
tally_status admm_update_weights(admm *a, admm_layer *l, double scale,
                                 const tally_real *minus, bool proximal);
tally_status admm_update_bias(admm *a, admm_layer *l, double scale,
                              const tally_real *minus);
void admm_update_z(admm *a, admm_layer *l, double scale, const tally_real *minus);

/* What holds z where it was: weights of (z - z before)^2 in the minimisers, and in the
 * choice between them. */
typedef struct admm_prox {
    int step, choice; /* 0 or 1 */
} admm_prox;

/* z <- argmin (z - y - b)^2 + (q - f(z))^2 + (z - z before)^2, entry by entry: the
 * better of the minimisers for z <= 0 and for z >= 0; the one below when they are
 * equal. */
void admm_solve_hidden(const admm *a, admm_layer *l, const tally_real *q,
                       admm_prox prox);

/* Of these rows alone. */
void admm_solve_rows(admm_layer *l, const tally_real *q, admm_prox prox,
                     tally_span rows);

/* v <- the nearest levels of the grid. */
tally_status admm_round(admm *a, tally_real *v, size_t count);

/* |W p + b - z|^2, whose terms stay in a->r;  |v - f(z)|^2;  |W|^2, or 0 where mu is. */
double admm_fit(admm *a, const admm_layer *l);
double admm_activation_gap(const admm *a, const admm_layer *l, const tally_real *v);
double admm_ridge(const admm *a, const admm_layer *l);

/* R + nu/2 (fit + activation) + mu/2 ridge;  and that + dual + rho/2 residual. */
double admm_objective(const admm *a, const admm_terms *t);
double admm_lagrangian(const admm *a, const admm_terms *t);

/* ---- changes.c: quantize=change ---- */

/* v <- v + Q(target - v); both point to the first of these rows.  The codes stay in the wire,
 * if one is given.  Threads may take different rows. */
void admm_round_change(admm *a, const admm_wire *wire, size_t width, tally_span rows,
                       const tally_real *target, tally_real *v);

/* l->g <- r W of admm_is_first's layer, for as many rows as it takes until its q has arrived. */
tally_status admm_pull_back_until_arrival(admm *a, const admm_layer *l);

/* The step of p, after which y = W p again.  If a->arriving, the codes of the first layer's q must
 * have arrived, and are applied here.  The codes of its p stay in a->p_down. */
tally_status admm_change_inputs(admm *a, admm_layers layers);

/* ---- output.c: the last z ---- */

/* z <- argmin R(z) + scale/2 |z - m|^2, column by column, m = y + b - minus / scale;
 * starts from z.  minus: n × out or NULL. */
void admm_solve_output(admm *a, admm_layer *l, double scale, const tally_real *minus);
double admm_risk(const admm *a, const admm_layer *l);

/* Y of a row: the one-hot label, or with one output the regression target. */
double admm_label(const admm *a, const admm_layer *l, size_t row_index, size_t column);

/* ---- refit.c: the last layer of the model that a run evaluates and saves ---- */

/* Whether refit is set, and the layer is narrow enough. */
bool admm_refits(const admm *a);

/* After admm_open: a->refit <- the workspace, on the rank that fits.  Local. */
tally_status admm_open_refit(admm *a);

/* Replaces the last layer on stage_last_rank.  Collective. */
tally_status admm_refit_last_layer(admm *a, stage_evaluator *e);

/* ---- check.c: with check=true; else each does nothing ---- */

/* Before the first step of a layer, and after each of its steps 'p', 'W', 'b', 'z'. */
void admm_check_begin(admm *a, const admm_layer *l);
tally_status admm_check_step(admm *a, const admm_layer *l, char block);
/* After an iteration of pdADMM: u, and the grids. */
tally_status admm_check_layer(admm *a, const admm_layer *l);
/* scale (z - m) + minus = Y - softmax(z) of the last layer, right after it is solved.
 */
tally_status admm_check_output(const admm *a, const admm_layer *l, double scale,
                               const tally_real *minus);

/* ---- verdict.c: what all ranks know of an iteration ---- */

typedef struct admm_verdict {
    double lagrangian, objective, residual;
    double risk; /* R(z_L) */
    double size; /* of the terms of the Lagrangian, whatever their signs */
    bool stop;   /* a rank was asked to stop */
} admm_verdict;

typedef struct admm_record admm_record;

typedef struct admm_reports {
    tally_record_fold all;
    admm_record *mine;  /* owned */
    uint64_t iteration; /* of the reports that were sent last */
} admm_reports;

/* Collective; after a failure it must still be closed. */
tally_status admm_open_reports(admm_reports *r, const admm *a);
void admm_close_reports(admm_reports *r);

/* Measures the iteration that has just ended, and starts to gather that.  stop: this rank
 * asks to stop.  Collective. */
tally_status admm_send_report(admm_reports *r, admm *a, bool stop);

/* Waits for those reports, at the latest before the next are sent or a stage begins.  The
 * same on every rank; TALLY_DIVERGED, with iteration and layer, if a sum is not finite,
 * and with check=true if the Lagrangian rose. */
tally_status admm_judge(admm_reports *r, admm *a, admm_verdict *v);

/* ---- weights.c ---- */

/* Each layer's W and b on all ranks <- those of its owner.  Collective. */
tally_status admm_share_weights(const admm *a);

/* ---- cost.c: who has which layer ---- */

/* FLOPs of one iteration of a layer with n rows. */
double admm_layer_flops(const admm_options *o, const admm_shape *shape, size_t index,
                        size_t n);

/* Charges a simulated rank for so many FLOPs, and sleeps until they are due at nap_flops. */
void admm_spend(admm *a, double flops);

/* An iteration of a->method, with the charge for its FLOPs. */
tally_status admm_iterate(admm *a, uint64_t iteration);

/* owner of each layer <- contiguous blocks for a->groups, the slowest as fast as can be.
 * shares: the speed of each of a->comm's ranks, as in --pipeline-shares, or "none". */
tally_status admm_partition(const admm *a, const char *shares, admm_shape *shapes,
                            size_t count, size_t n);

/* ---- iteration_cost.c ---- */

/* admm_cost without job->net.  Sets the owners of the shapes. */
tally_status admm_cost_of_layers(const admm_options *o, const cost_job *job,
                                 admm_shape *shapes, size_t count, step_cost *cost);

/* ---- pipeline.c: what crosses the cuts ---- */

typedef struct admm_peer {
    int rank;            /* of a->comm */
    size_t first, bytes; /* its part of this rank's message */
} admm_peer;

/* Divides a message about this rank's rows among the ranks of that group which have them, and
 * returns the number of these. */
size_t admm_find_peers(const admm *a, int group, size_t bytes,
                       admm_peer peers[ADMM_PEERS_MAX]);

/* A message has begun to leave, or to be awaited; v must stay as it is, and is written
 * by arrive, which leaves the codes in the wire if v is NULL. */
tally_status admm_send(admm *a, admm_wire *wire, int to, int tag, const tally_real *v,
                       size_t count);
tally_status admm_await(admm *a, admm_wire *wire, int from, int tag, tally_real *v,
                        size_t count);
bool admm_is_under_way(const admm_wire *wire);
tally_status admm_sent(admm *a, admm_wire *wire);
tally_status admm_arrive(admm *a, admm_wire *wire, tally_real *v, size_t count);

/* tally_poll of a->comm; between iterations nothing is added to hidden or exposed. */
tally_status admm_poll(admm *a);
void admm_begin_looking(admm *a);

/* For a trace: what is solved for from now on, of this layer (NULL: of none). */
void admm_solve_for(const admm *a, const char *unknowns, const admm_layer *l);

#endif
