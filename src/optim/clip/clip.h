/* clip.h — the tables of the built-in bounds, one a file. */

#ifndef TALLY_CLIP_CLIP_H
#define TALLY_CLIP_CLIP_H

#include "tally/schedule.h"

#include "base/family.h"

/* The size of a vector.  A clip fills in the field that it needs. */
typedef struct tally_clip_size {
    double squares, greatest;
} tally_clip_size;

/* *size <- that of its vector and of another together. */
void tally_clip_size_add(tally_clip_size *size, tally_clip_size other);

/* `bound` in two steps, for a vector whose parts are on several ranks. */
typedef struct tally_clip_steps {
    tally_clip_size (*measure)(const tally_clip *c, const tally_real *v, size_t length);
    /* Clips a part by the size of the whole, and returns the norm of that. */
    double (*limit)(const tally_clip *c, tally_clip_size whole, tally_real *v,
                    size_t length);
} tally_clip_steps;

/* NULL for a clip that a program has registered. */
const tally_clip_steps *tally_clip_steps_of(const tally_clip *c);

#define CLIP(name)                                                                     \
    extern const tally_clip_ops tally_clip_##name;                                     \
    extern const tally_clip_steps tally_clip_steps_##name;
#include "optim/clip/list.def"
#undef CLIP

/* Whether the clip only multiplies by tally_clip_factor of the norm that tally_long_dot gives. */
bool tally_clip_is_euclidean(const tally_clip *c);
tally_real tally_clip_factor(const tally_clip *c, double norm);

/* The greatest absolute value of v; NAN when there is one in it. */
double tally_clip_greatest(const tally_real *v, size_t length);

/* spec "none" gives a clip without ops. */
tally_status tally_clip_open(tally_clip *c, const char *spec);
void tally_clip_close(tally_clip *c);
tally_clip_scope tally_clip_scope_of(const tally_clip *c);

#endif
