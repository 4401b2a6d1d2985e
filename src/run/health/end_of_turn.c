/* end_of_turn.c — warns when a run can hardly teach its model to end an answer.
 *
 * A base model may have tokens for chats that never occurred in its training.  Such a token's row
 * in the output layer is almost zero, or almost the same as that of other unused tokens, so no
 * adapter can make it the most probable one.  A model without a chat template that does not stop
 * at the token gives the same reason to expect that. */

#include "run/health/end_of_turn.h"

#include "data/json.h"
#include "kernels/vector/dot.h"
#include "model/tuning/tuning.h"
#include "train/common/observer.h"

#include <math.h>

enum {
    SAMPLES = 64,
    NEIGHBORS = 16
}; /* rows for the mean norm; on each side of the token */

static const double small_norm = 0.1; /* of the mean */

/* Cosines.  Instruction tuning moves the token at which a model stops only a little: in
 * SmolLM2-135M-Instruct from 1 to 0.991 with the unused tokens. */
static const double same_direction = 0.99, same_direction_of_stop = 0.999;

/* The last matrix with a row for each token, if it is frozen. */
static const tally_frozen *find_output_layer(const tally_net *net, size_t classes)
{
    for (size_t i = net->layout->count; i-- > 0;) {
        const tally_tensor *t = &net->layout->tensors[i];

        if (t->dimensions == 2 && t->shape[0] == classes)
            return net_is_frozen(net, i) ? &net->tuning->tensors[i].frozen : NULL;
    }
    return NULL;
}

static double max_cosine_of(const tally_pretrained_config *c, size_t token)
{
    for (size_t i = 0; i < c->eos_count; i++)
        if (c->eos[i] == token) return same_direction_of_stop;
    return same_direction;
}

static bool looks_untrained(const tally_frozen *w, size_t token, double max_cosine)
{
    const size_t rows = w->shape.size[0], width = w->shape.size[1];
    TALLY_SCOPED tally_real *own = tally_allocate(2 * width, sizeof *own);
    double mean = 0;

    if (!own || token >= rows) return false;
    tally_real *other = own + width;

    tally_frozen_read(w, token * width, width, own);
    const double norm = sqrt(tally_serial_dot(own, own, width));

    for (size_t i = 0; i < SAMPLES; i++) {
        tally_frozen_read(w, i * rows / SAMPLES * width, width, other);
        mean += sqrt(tally_serial_dot(other, other, width)) / SAMPLES;
    }
    for (size_t i = token > NEIGHBORS ? token - NEIGHBORS : 0;
         i < rows && i <= token + NEIGHBORS; i++) {
        tally_frozen_read(w, i * width, width, other);
        if (i != token &&
            tally_serial_dot(own, other, width) >
                max_cosine * norm * sqrt(tally_serial_dot(other, other, width)))
            return true;
    }
    return norm < small_norm * mean;
}

void tally_warn_untrained_end_of_turn(const tally_run *run)
{
    const tally_net *net = tally_tuned_net(&run->net);

    if (!net || !net->pretrained || run->like || run->comm->rank != 0 ||
        !run->source.schema)
        return;
    json_auto_t *schema = json_loads(run->source.schema, 0, NULL);
    const json_t *end =
        json_object_get(json_object_get(schema, "chat_settings"), "end_of_turn");
    const tally_frozen *w = end ? find_output_layer(net, run->source.classes) : NULL;
    const size_t token = (size_t)json_integer_value(json_object_get(end, "id"));

    if (!w ||
        !(json_is_true(json_object_get(end, "is_new")) ||
          looks_untrained(w, token, max_cosine_of(&net->pretrained->config, token))))
        return;
    run_warn(
        run,
        "the end-of-turn token %.60s looks untrained, and its weights are frozen, so the "
        "model may never learn to end an answer; %s, or use --data.template roles, which "
        "ends it with EOS",
        tally_json_text_at(end, "text"),
        net->tuning->adapter
            ? "add --adapter.modules_to_save embed_tokens+lm_head"
            : "take the embedding and the output layer out of --freeze");
}
