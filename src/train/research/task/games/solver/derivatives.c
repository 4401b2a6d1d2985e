/* derivatives.c — the derivatives that solvers ask for, combined over all ranks. */

#include "train/research/task/games/solver/game.h"

tally_status game_gradient(game_loop *l, const tally_real *at, tally_real *xi)
{
    train_loop *loop = &l->loop;
    uint64_t round = loop->step * l->solver->gradients + l->evaluations;
    tally_score ignored = {0}; /* only the first gradient of a step is scored */
    tally_real *g;

    TALLY_TRY(gradient_sync_begin(&loop->sync, round, loop->t.rate, &g));
    TALLY_TRY(tally_learner_gradient(loop->learner, &loop->t, at, l->s, g,
                                     (tally_listener){0},
                                     l->evaluations++ ? &ignored : &loop->score));
    return gradient_sync_finish_into(&loop->sync, xi);
}

tally_status game_mixed(game_loop *l, size_t i, const tally_real *v, tally_real *to)
{
    const tally_span s = l->game->player[i].span;
    comm_timer *timer = l->loop.sync.timer;

    l->products++;
    TALLY_TRY(tally_game_mixed(l->net, i, l->at, l->s, v, to));
    if (l->loop.comm->size == 1) return TALLY_OK;
    TALLY_TRY(comm_timer_enter(timer, COMM_MEET));
    TALLY_TRY(tally_sharded_start(&l->sum, to + s.first, to + s.first, s.count));
    TALLY_TRY(tally_sharded_wait(&l->sum));
    comm_timer_leave(timer, "gradient");
    return TALLY_OK;
}
