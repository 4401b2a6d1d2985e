/* plugin.h — compressors and aggregation rules from a file: see docs/plugins.md.
 *
 * A shared library registers its components (codec.h, aggregate.h) in a constructor.  A
 * compressor may declare these in about.brings, each after "provides":
 *
 *     per_tensor_messages   a piece is the whole gradient, as tally_plugin_layout describes it
 *     per_sender_messages   it calls tally_plugin_sender
 *     accepts_host_sums     it may get slices of a host's sum instead of each rank's gradient
 *     scaled_signs          it gets the recipe of sign, and encodes the replies too
 *     largest_values        it has an option k, and gets the recipe and the replies of topk
 *
 * Static variables are not saved, and simulated ranks share them: use tally_plugin_state. */

#ifndef TALLY_PLUGIN_H
#define TALLY_PLUGIN_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Runs a Python file (*.py) or loads a shared library, and registers its components until the
 * process ends.  A second call for the same file does nothing.  All ranks must load the same files.
 *
 * Returns TALLY_FILE, TALLY_OPTION, or TALLY_UNSUPPORTED without Python and NumPy.  Local; call it
 * while no other thread uses Tally. */
TALLY_API tally_status tally_plugin_load(const char *path);

/* The context and the saved state of one open compressor or aggregation rule.  Its functions are local. */
typedef struct tally_plugin_instance tally_plugin_instance;

/* Call these in the component's open and close, and keep the instance in its `inner`.  The context
 * and the state are available once open has returned.
 *
 * component  the tally_codec or tally_aggregate
 *
 * Returns TALLY_MEMORY.  Closing NULL does nothing. */
TALLY_API tally_status tally_plugin_open(const void *component,
                                         tally_plugin_instance **instance);
TALLY_API void tally_plugin_close(tally_plugin_instance *p);

/* The names, shapes and offsets of the tensors; borrowed.  NULL if the values are not those of tensors:
 * for rows of an embedding table, pipeline links and some estimates of cost. */
TALLY_API const tally_layout *tally_plugin_layout(const tally_plugin_instance *p);

/* The number of ranks in the exchange; 1 outside of one. */
TALLY_API int tally_plugin_ranks(const tally_plugin_instance *p);

/* In decode and on its thread, the rank that has written the message; elsewhere this rank. */
TALLY_API int tally_plugin_sender(const tally_plugin_instance *p);

/* *state <- at least `bytes` of memory that checkpoints save, aligned as by malloc.  Bytes that no
 * earlier call has asked for are zero.  The address changes when the state grows or is restored, so
 * ask in each encode, decode or combine.  Returns TALLY_MEMORY. */
TALLY_API tally_status tally_plugin_state(tally_plugin_instance *p, size_t bytes,
                                          void **state);

#ifdef __cplusplus
}
#endif
#endif
