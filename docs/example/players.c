/* players.c — a custom game: two players each pay a_i toward a shared target of 3.
 *
 *     loss_i = (a_1 + a_2 - 3)^2 + a_i^2
 *
 * The game defines the losses as a graph, from which Tally derives the gradients.
 *
 *     ./players              or: ./players gda */

#include <tally/tally.h>

#include <stdio.h>

static tally_status open(tally_game *game)
{
    TALLY_TRY(tally_game_add(game, "left", 1, (size_t[]){1}));
    return tally_game_add(game, "right", 1, (size_t[]){1});
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *gives,
                   tally_node **loss)
{
    tally_node *missing = tally_plus(g, tally_add(g, gives[0], gives[1]), -3);

    for (size_t i = 0; i < game->count; i++) {
        tally_node *all = tally_add(g, tally_mul(g, missing, missing),
                                    tally_mul(g, gives[i], gives[i]));

        loss[i] = tally_sum_over(g, all, TALLY_ALL);
    }
}

static const tally_game_ops fence = {
    .about = {.name = "fence", .brief = "who pays for the fence", .paper = ""},
    .open = open,
    .define = define,
};

static tally_status play(tally_comm *comm, void *solver)
{
    tally_run run = {0};
    tally_status status = tally_run_set(&run, "trainer", "game");

    if (!status) status = tally_run_set(&run, "trainer.solver", solver);
    if (!status) status = tally_run_set(&run, "game", "fence");
    if (!status) status = tally_run_open(&run, comm);
    if (!status) status = tally_run_train(&run);
    if (!status && comm->rank == 0)
        printf("left gives %.3f, right gives %.3f\n", (double)run.w[0],
               (double)run.w[1]);
    tally_run_close(&run);
    return status;
}

int main(int argc, char *argv[])
{
    char solver[] = "pcgd";
    tally_status status = tally_register_game(&fence);

    if (!status) status = tally_launch("auto", play, argc > 1 ? argv[1] : solver);
    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    return (int)status;
}
