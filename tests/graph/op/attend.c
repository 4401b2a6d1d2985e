/* What attention needs grows with the length of a text, and not with its square. */

#include "graph/op/attend.h"

#include "graph/op/op.h"
#include "support/expect.h"

static size_t room_of(const tally_operation *op, size_t places)
{
    const tally_attend_options heads = {.heads = 4};
    const tally_values x = {.shape = tally_shape_of(3, (size_t[]){2, places, 3 * 64})};
    const tally_values *list = &x;

    return op->room(&(tally_call){.options = &heads, .x = &list});
}

Test(attend, holds_no_matrix_of_places)
{
    const tally_operation *ops[] = {&tally_op_attend, &tally_op_attend_back};

    for (size_t i = 0; i < 2; i++)
        cr_assert(room_of(ops[i], 6400) <= 101 * room_of(ops[i], 64), "%s: %zu and %zu",
                  ops[i]->about.name, room_of(ops[i], 6400), room_of(ops[i], 64));
}
