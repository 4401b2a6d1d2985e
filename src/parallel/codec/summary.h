/* summary.h — what a compressor does to a long vector, for decisions before a run opens it. */

#ifndef TALLY_PARALLEL_CODEC_SUMMARY_H
#define TALLY_PARALLEL_CODEC_SUMMARY_H

#include <stddef.h>

typedef struct codec_summary {
    double distortion; /* the bound of tally/codec.h; INFINITY: there is none */
    size_t bytes;      /* per value, rounded down */
    bool is_sparse;    /* less than a bit per value */
    bool is_lossless;  /* up to the rounding of a float */
    bool is_biased;
} codec_summary;

/* A compressor that does not open, or needs the tensors, counts as biased and without a bound.
 * Leaves no error: the run reports it. */
codec_summary codec_summarize(const char *spec);

#endif
