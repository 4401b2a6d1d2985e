/* architecture.c — the list of architectures. */

#include "model/pretrained/architecture.h"

const tally_architecture *const tally_architectures[] = {
#define ARCHITECTURE(name) &tally_architecture_##name,
#include "model/pretrained/list.def"
#undef ARCHITECTURE
    NULL};
