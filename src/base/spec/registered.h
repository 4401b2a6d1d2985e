/* registered.h — the members that were registered at run time, in all families (family.c). */

#ifndef TALLY_BASE_SPEC_REGISTERED_H
#define TALLY_BASE_SPEC_REGISTERED_H

#include <stddef.h>

size_t tally_family_registered_count(void);

/* Keeps the first `count`.  None of the others may be open. */
void tally_family_unregister_after(size_t count);

#endif
