/* hogwild.c — no server: the name by which a consistency chooses trainer hogwild. */

#include "train/server/store/store.h"

const tally_consistency_ops tally_consistency_hogwild = {
    .about =
        {.name = "hogwild",
                .brief =
             "Hogwild!: no server; lock-free updates of shared weights on one host", .paper = "Recht et al. 2011, Hogwild!"},
    .trainer = &tally_trainer_hogwild,
};
