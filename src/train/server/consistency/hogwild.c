/* hogwild.c — no server: the name by which a consistency chooses trainer hogwild. */

#include "train/server/server.h"

const tally_consistency_ops tally_consistency_hogwild = {
    .about = {.name = "hogwild",
              .brief = "no server: one node's ranks move shared weights without a lock",
              .paper = "Recht et al. 2011, Hogwild!"},
    .trainer = &tally_trainer_hogwild,
};
