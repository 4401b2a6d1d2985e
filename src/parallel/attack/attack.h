/* attack.h — the tables of the built-in attacks, one a file. */

#ifndef TALLY_ATTACK_ATTACK_H
#define TALLY_ATTACK_ATTACK_H

#include "tally/attack.h"

#include "base/family.h"

#define ATTACK(name) extern const tally_attack_ops tally_attack_##name;
#include "parallel/attack/list.def"
#undef ATTACK

typedef struct attack_ranks {
    tally_sizes listed; /* as many as fit, for programs that read this first field */
    char *text;
} attack_ranks;

/* The option that every attack begins with. */
#define TALLY_LIARS(type)                                                              \
    {                                                                                  \
        "ranks", TALLY_TEXT, offsetof(type, ranks.text), "none", NULL,                 \
            "the Byzantine ranks, such as 3x4, 0-7x12 or all"                          \
    }

/* While paused, the source of tally_attack_source has the true labels.  Local. */
void tally_attack_pause_labels(tally_attack *a, bool paused);

/* For a rank that the attack delays, whose steps take `usual` seconds: the seconds of so many trial
 * steps.  It takes no time.  Local. */
tally_status tally_attack_delay_trial(const char *spec, tally_comm *comm, uint64_t seed,
                                      double usual, double *seconds, size_t count);

/* Whether its ranks are honest, but late.  All ranks may then have the attack. */
bool tally_attack_only_delays(const tally_attack_ops *ops);

/* spec    "sign_flip:ranks=3x4"; "none" gives an attack without ops
 *
 * Refuses ranks that there are not, and that every rank lies.  Local. */
tally_status tally_attack_open(tally_attack *a, const char *spec, tally_comm *comm);

/* Takes memory for vectors of layout->length values.  Collective. */
tally_status tally_attack_prepare(tally_attack *a, const tally_layout *layout,
                                  uint64_t seed);
void tally_attack_close(tally_attack *a);

/* The data as this rank sees it: `honest`, or with other labels.  Borrowed from a. */
const tally_source *tally_attack_source(tally_attack *a, const tally_source *honest);

/* *said <- what this rank says: `honest` itself, or a lie.  honest: length values.
 * Collective: every rank calls it in every step. */
tally_status tally_attack_say(tally_attack *a, uint64_t step, tally_real *honest,
                              tally_real **said);

#endif
