/* pieces.h — long messages without a handshake.
 *
 * Above its eager limit MPI asks the receiver before it sends, which costs a round trip.
 * Such a message can travel as pieces of that limit and a last, shorter one.  The next
 * piece starts when a test or a wait finds the one before it done, so a task must wait on
 * all its requests, and not `in_order`.  Only one such message may be under way for a peer
 * and a tag. */

#ifndef TALLY_COMM_PIECES_H
#define TALLY_COMM_PIECES_H

#include "tally/comm.h"

/* Where a transport finds the size of the pieces in tally_request.room.  It is free to
 * send the message whole. */
enum { TALLY_REQUEST_PIECE = 3 };

/* tally_isend and tally_irecv, with the same `piece` at both ends: tally_network_piece. */
tally_status tally_isend_pieces(tally_comm *c, int to, int tag, const void *p, size_t n,
                                size_t piece, tally_request *r);
tally_status tally_irecv_pieces(tally_comm *c, int from, int tag, void *p, size_t most,
                                size_t piece, tally_request *r);

#endif
