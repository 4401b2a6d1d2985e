/* tensor_names.h — what the name of a tensor tells: "features.3.weight". */

#ifndef TALLY_RUN_WEIGHTS_TENSOR_NAMES_H
#define TALLY_RUN_WEIGHTS_TENSOR_NAMES_H

#include <stddef.h>

/* The length of its module's name, "features.3"; 0: it names none. */
size_t tally_tensor_module(const char *name);

/* Whether the last components of name are `end`. */
bool tally_tensor_ends_in(const char *name, const char *end);

typedef enum tally_tensor_role {
    TALLY_ANY_ROLE,
    TALLY_ROLE_WEIGHT,
    TALLY_ROLE_BIAS,
    TALLY_ROLE_MEAN,
    TALLY_ROLE_VARIANCE,
    TALLY_ROLE_DEVIATION,
    TALLY_ROLE_DIRECTION,
    TALLY_ROLE_LENGTH,
    TALLY_ROLE_COUNTER /* state of training alone: a model computes the same without it */
} tally_tensor_role;

tally_tensor_role tally_tensor_role_of(const char *name);

/* A total order, as strcmp's, that keeps the tensors of a module together. */
int tally_tensor_compare(const char *a, const char *b);

/* What the names of two modules say about their order in the model. */
typedef struct tally_module_order {
    int sign;     /* below 0: a comes first; above 0: b does; 0: the names do not say */
    bool indexed; /* by their indices in one container, as in nn.Sequential */
} tally_module_order;

/* The order of the modules a[0..n) and b[0..m). */
tally_module_order tally_module_order_of(const char *a, size_t n, const char *b,
                                         size_t m);

#endif
