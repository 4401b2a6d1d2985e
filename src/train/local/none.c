/* none.c — weights stay as the step left them: the same on all ranks. */

#include "train/local/mix.h"

const tally_mix_ops tally_mix_none = {
    .about = {.name = "none",
              .brief = "no model averaging: all ranks hold the same weights",
              .paper = ""},
};
