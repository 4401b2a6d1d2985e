/* method.h — what a resumed run derives again when a flag changes its method.  Local. */

#ifndef TALLY_PLAN_RESUME_METHOD_H
#define TALLY_PLAN_RESUME_METHOD_H

#include "plan/request/settings.h"

typedef struct resumed_request {
    settings *request;
    json_t *description;     /* a copy, which loses what no longer holds */
    json_t *flags, *changed; /* of this command: all, and those that override */
} resumed_request;

/* Removes these options and their flags, so that the request's settings or its plan decide them. */
void method_forget(json_t *description, const char *options);

/* Whether the stored run has that strategy's components, except those that the flags give. */
bool method_has_strategy(const json_t *description, const json_t *flags,
                         const tally_about *strategy);

/* Forgets what followed from a changed method, and gives the request the earlier flags that still
 * hold.  Returns TALLY_MISMATCH if the new trainer's steps mean something else. */
tally_status method_change(const resumed_request *r, const char *folder);

/* stored_keys.c: puts the stored keys before those of x's spec.  flags: the earlier ones, or NULL. */
tally_status stored_keys_keep(settings *s, const setting *x, const json_t *flags);

/* An input that is stored as TALLY_UNDECLARED stays so if a flag names windows-1252 for it. */
tally_status stored_keys_keep_undeclared(settings *s);

#endif
