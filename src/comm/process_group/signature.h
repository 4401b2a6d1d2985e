/* signature.h — what the ranks' calls must have in common, and its description. */

#ifndef TALLY_COMM_PROCESS_GROUP_SIGNATURE_H
#define TALLY_COMM_PROCESS_GROUP_SIGNATURE_H

#include "tally/process_group.h"

/* Has no padding, so that it can be sent and compared as bytes. */
typedef struct tally_pg_signature {
    uint64_t context; /* identifies the group */
    int64_t key;    /* a collective's number in its group, from 1, or a message's tag */
    uint64_t bytes; /* of the buffer of a call that works in place; else 0 */
    int32_t root;   /* group rank; 0 for calls without a root */
    uint8_t kind, dtype, reduction, is_collective;
} tally_pg_signature;

enum { TALLY_PG_SIGNATURE_TEXT = 128 };

/* "all_reduce" */
const char *tally_pg_kind_name(tally_pg_kind kind);

/* "all_reduce (SUM) of 10 float32 values" */
void tally_pg_signature_print(const tally_pg_signature *s,
                              char text[TALLY_PG_SIGNATURE_TEXT]);

/* Returns TALLY_OPTION unless rank `rank` of a group of `size` may make this call. */
tally_status tally_pg_call_check(const tally_pg_call *call,
                                 const tally_pg_buffer *inputs,
                                 const tally_pg_buffer *outputs, int rank, int size);

#endif
