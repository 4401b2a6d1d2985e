/* family.h — the families of components, and how a spec selects and opens a member. */

#ifndef TALLY_BASE_FAMILY_H
#define TALLY_BASE_FAMILY_H

#include "base/option.h"

typedef struct tally_family {
    const char *name;                  /* "rule" */
    const char *flag;                  /* "--rule" */
    const char *brief;                 /* one line for `tally info` */
    const tally_about *const *members; /* built in, teaching order, ends with NULL */
    const char *option; /* of a run, that holds its spec; NULL: that of its name */
} tally_family;

/* The families to which a program can add members. */
extern const tally_family tally_aggregate_family, tally_attack_family,
    tally_codec_family, tally_comm_family, tally_environment_family,
    tally_estimator_family, tally_exchange_family, tally_game_family, tally_mix_family,
    tally_model_family, tally_layer_family, tally_loss_family, tally_penalty_family,
    tally_precision_family, tally_probe_family, tally_prox_family, tally_rule_family,
    tally_trainer_family, tally_strategy_family, tally_consistency_family,
    tally_schedule_family, tally_clip_family, tally_source_family;

/* Members in order: built in first, then registered ones; NULL when i is past the end.
 */
const tally_about *tally_family_at(const tally_family *family, size_t i);

/* Looks a member up.  Returns TALLY_OPTION, with the nearest name, when there is none.
 */
tally_status tally_family_find(const tally_family *family, const char *name,
                               const tally_about **about);

/* Adds a member at run time.  The table must live as long as the program.  Refuses a
 * name that is taken.  Call it before any thread or rank starts. */
tally_status tally_family_register(const tally_family *family,
                                   const tally_about *about);

/* Opens what `spec` names ("adam:beta2=0.99"): finds the member and makes its options,
 * defaults first, then the pairs of the spec, each checked.
 *
 * about    the member found; never NULL on success
 * options  owned by the caller: tally_options_close
 *
 * Errors name family, member, key, value and what was expected.  Local. */
tally_status tally_family_open(const tally_family *family, const char *spec,
                               const tally_about **about, void **options);

extern const tally_about tally_config_about;

/* Every family of the library, in the order of the tour; ends with NULL. */
extern const tally_family *const tally_families[];

#endif
