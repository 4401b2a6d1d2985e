/* classifier.c — a published backbone with a head for the classes of the data.
 *
 * The head is what follows the last block.  Its output layer is the model's own or new; a hidden
 * layer in it is new only if the files lack it. */

#include "model/pretrained/classifier/classifier.h"

#include "base/declaration.h"
#include "base/text.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"

#include <math.h>

static tally_status check_input(const tally_pretrained *p, tally_model_task task,
                                const tally_net *net)
{
    const tally_backbone *b = &p->config.backbone;
    const bool has_colors = net->channels_first.count > 0;
    const size_t *side =
        has_colors ? net->channels_first.size + 2 : net->samples.size + 1;

    if (p->config.architecture->task != task) return tally_pretrained_refuse_task(p);
    if (task == TALLY_CLASSIFIES_TEXTS)
        return net->has_example_labels
                   ? TALLY_OK
                   : TALLY_FAIL(
                         MISMATCH,
                         "%s classifies texts; give --data a table or JSON Lines with a text column, and --label COLUMN",
                         p->dir);
    if (!has_colors && net->samples.count != 4)
        return TALLY_FAIL(
            MISMATCH,
            "%s classifies images; give --data a folder with a subfolder for each class",
            p->dir);
    if (b->image_size && (side[0] != b->image_size || side[1] != b->image_size))
        return TALLY_FAIL(
            MISMATCH, "%s takes images of %zu x %zu pixels, but the data has %zu x %zu",
            p->dir, b->image_size, b->image_size, side[0], side[1]);
    return TALLY_OK;
}

static tally_status choose_head(tally_pretrained *p, int head, size_t classes)
{
    const size_t own = p->config.backbone.classes;

    if (head == TALLY_HEAD_KEEP && own != classes && p->files.count > 0)
        return TALLY_FAIL(
            MISMATCH,
            "the head of %s has %zu output%s, but the data needs %zu; use --model.head new",
            p->dir, own, tally_text_plural(own), classes);
    for (size_t i = p->count - TALLY_OUTPUT_TENSORS; i < p->count; i++)
        p->tensors[i].is_new = head == TALLY_HEAD_NEW || own != classes;
    return TALLY_OK;
}

tally_status tally_classifier_build(const tally_classifier *o, tally_model_task task,
                                    tally_net *net, size_t classes)
{
    TALLY_TRY(tally_pretrained_open(&net->pretrained, o->dir, o->init == 0));
    tally_pretrained *p = net->pretrained;

    TALLY_TRY(check_input(p, task, net));
    TALLY_TRY(choose_head(p, o->head, classes));
    tally_builder k = {p->config.backbone, net, o->sync};

    p->freezes_backbone = o->backbone != 0;
    k.b.classes = classes;
    if (!isnan(o->dropout)) k.b.dropout = k.b.head_dropout = o->dropout;
    if (p->freezes_backbone) k.b.dropout = 0;
    p->config.architecture->build(&k);
    p->head = k.head;
    return k.status;
}

tally_status tally_classifier_hold(void *options)
{
    tally_classifier *o = options;

    return tally_pretrained_hold(&o->dir, o->init == 0);
}

bool tally_classifier_of(const char *spec, tally_pretrained_config *c,
                         tally_classifier *o)
{
    const tally_about *about = tally_spec_member(&tally_model_family, spec);
    void *options = NULL;

    if (!about || !tally_provides(about, NULL, "pretrained_classifier")) return false;
    tally_status status =
        tally_family_open(&tally_model_family, spec, &about, &options);

    if (!status) {
        *o = *(const tally_classifier *)options;
        status = tally_pretrained_read_config(c, o->dir);
        o->dir = NULL;
        tally_options_close(about, options);
    }
    if (status) tally_error_clear();
    return !status && c->architecture->task != TALLY_PREDICTS_TOKENS;
}
