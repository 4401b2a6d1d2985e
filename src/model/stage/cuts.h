/* cuts.h — where a network can be cut, and a network of the layers between two cuts. */

#ifndef TALLY_MODEL_STAGE_CUTS_H
#define TALLY_MODEL_STAGE_CUTS_H

#include "model/net.h"

/* The first layer after layer i whose input is the only activation that later layers
 * read, as between residual blocks; net->count if there is none.  Packed tokens are not cut
 * after they have become examples.  The blocks of a network:
 *
 *     for (size_t i = 0, end; i < net->count; i = end) end = tally_net_next_cut(net, i); */
size_t tally_net_next_cut(const tally_net *net, size_t i);

/* Whether a tensor, such as "dense3.weight", is of a layer that another stage holds. */
bool tally_net_is_of_other_stage(const tally_net *net, const char *tensor);

/* Whether a layer before layer i has a trainable tensor, in any stage.  Otherwise the
 * backward pass ends at layer i. */
bool tally_net_trains_before(const tally_net *net, size_t i);

/* The trained tensor of an earlier stage that layer i is the first of this stage to share;
 * otherwise NULL. */
tally_tensor *tally_net_tied_tensor(const tally_net *net, size_t i);

/* Activation checkpointing (graph/recompute.h) at the cuts of a network whose forward pass
 * is w.  Call it when g has all its outputs. */
void tally_net_recompute(const tally_net *net, tally_graph *g, const net_weights *w);

/* Reduces a network that has been built to the layers [first, end), which begin and end
 * at cuts.  The objective's layouts, `trained` and net->kept, then hold only their tensors: a contiguous part of
 * each flat vector, with the same names and initial values.
 *
 * net->layers, net->layout and the layouts of the layers still list everything, so indices
 * stay valid; what belongs to another stage has an empty span.  A tensor of an earlier
 * stage that a layer here shares is read from the input NET_TIED, at its span.first. */
tally_status tally_net_keep_layers(tally_net *net, tally_layout *trained, size_t first,
                                   size_t end);

#endif
