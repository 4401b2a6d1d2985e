/* cuda.cu — a CUDA program whose ranks vote on gradients that stay on the GPU.
 *
 *     rank r minimizes 1/2 (1 + r) sum_i (w_i - sin i)^2
 *
 *     nvcc -ccbin g++-12 cuda.cu $(pkg-config --cflags --libs tally) -o cuda
 *     tally launch -n 2 ./cuda
 *
 * -ccbin names a host compiler that nvcc accepts: nvcc 13.0 refuses GCC 16. */

#include <tally/tally.h>

#include <math.h>
#include <stdio.h>

enum { LENGTH = 1000, STEPS = 300 };

__global__ void backward(const float *w, float *g, int rank)
{
    g[threadIdx.x] = (1 + rank) * (w[threadIdx.x] - sinf(threadIdx.x));
}

__global__ void update(float *w, const float *g, float rate)
{
    w[threadIdx.x] -= rate * g[threadIdx.x];
}

/* An error exit with the comm still open makes the launcher end the other ranks. */
#define CHECK(call, message)                                                           \
    if (call) return fprintf(stderr, "%s\n", message), 1
#define TALLY(call) CHECK(call, tally_error_sentence())
#define CUDA(call)  CHECK(call, cudaGetErrorString(cudaGetLastError()))

int main()
{
    const size_t length = LENGTH;
    float *w, *g, result[LENGTH], loss = 0;
    tally_comm *ranks;
    tally_sync *sync;
    cudaStream_t stream;
    int gpus;

    TALLY(tally_comm_open(&ranks, "auto"));
    const int rank = tally_comm_rank(ranks);
    const double share = 1.0 / tally_comm_size(ranks);

    CUDA(cudaGetDeviceCount(&gpus) || cudaSetDevice(rank % gpus) ||
         cudaStreamCreate(&stream));
    CUDA(cudaMalloc(&w, sizeof result) || cudaMalloc(&g, sizeof result));
    CUDA(cudaMemsetAsync(w, 0, sizeof result, stream));
    TALLY(tally_sync_new(&sync) || tally_sync_set(sync, "strategy", "vote"));
    TALLY(tally_sync_add(sync, "w", TALLY_WEIGHT, 1, &length));
    TALLY(tally_sync_open(sync, ranks) ||
          tally_sync_set_type(sync, 0, TALLY_SYNC_FLOAT32));
    for (int step = 0; step < STEPS; step++) {
        const float rate = 0.02f * (STEPS - step) / STEPS;
        void *tensors[] = {g};

        backward<<<1, LENGTH, 0, stream>>>(w, g, rank);
        TALLY(tally_sync_reduce_cuda(sync, rate, tensors, &share, stream));
        update<<<1, LENGTH, 0, stream>>>(w, g, rate);
    }
    CUDA(cudaMemcpy(result, w, sizeof result, cudaMemcpyDeviceToHost));
    for (int i = 0; i < LENGTH; i++)
        loss += powf(result[i] - sinf(i), 2) / 2;
    if (rank == 0) printf("loss %.4f, from 250\n", loss);
    TALLY(tally_sync_end(sync));
    tally_sync_close(sync);
    tally_comm_close(ranks);
    return loss < 1 ? 0 : 1;
}
