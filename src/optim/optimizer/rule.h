/* rule.h — the tables of the built-in rules, one a file. */

#ifndef TALLY_RULE_RULE_H
#define TALLY_RULE_RULE_H

#include "tally/rule.h"

#include "base/family.h"
#include "kernels/machine/isa.h"

#define RULE(name) extern const tally_rule_ops tally_rule_##name;
#include "optim/optimizer/list.def"
#undef RULE

extern tally_members tally_rule_members, tally_rule_members_avx2,
    tally_rule_members_avx512;

/* Calls `apply` for disjoint parts of s, on all threads that they are worth.  It must not fail,
 * and may write only the values of its part. */
typedef tally_status tally_rule_update(tally_rule *r, const tally_step *t, tally_span s,
                                       tally_real *w, tally_view agreed);
tally_status tally_rule_share(tally_rule_update *apply, tally_rule *r,
                              const tally_step *t, tally_span s, tally_real *w,
                              tally_view agreed);

/* Whether disjoint spans can be updated at the same time. */
bool tally_rule_is_elementwise(const tally_rule *r);

/* spec: "adam:beta2=0.99".  The layout must outlive the rule.  Local. */
tally_status tally_rule_open(tally_rule *r, const char *spec,
                             const tally_layout *layout);
void tally_rule_close(tally_rule *r);

/* Before the first step, once w is drawn or read. */
tally_status tally_rule_start(tally_rule *r, tally_real *w);

#endif
