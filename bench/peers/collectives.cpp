// collectives.cpp — times the collectives of MPI, Tally (-DWITH_TALLY) or oneCCL (-DWITH_CCL)
// for bench/all-reduce.
//
// Rank r sleeps until the pipe FOLDER/r has a line "OPERATION VALUES CALLS".  Rank 0 then prints
// the seconds and the page faults per call, each the maximum over the ranks.

#define OMPI_SKIP_MPICXX
#define MPICH_SKIP_MPICXX

#include <mpi.h>

#ifdef WITH_TALLY
#    include <tally/collective.h>
#endif
#ifdef WITH_CCL
#    include <oneapi/ccl.hpp>
#endif

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <sys/resource.h>

using Operation = std::function<int(float *, int)>; // returns 0 on success
using Operations = std::map<std::string, Operation>;

static int rank, ranks;

static void require(bool condition, const char *message)
{
    if (condition) return;
    std::cerr << message << std::endl;
    MPI_Abort(MPI_COMM_WORLD, 1);
}

static double page_faults()
{
    rusage usage{};

    getrusage(RUSAGE_SELF, &usage);
    return static_cast<double>(usage.ru_minflt);
}

static void time_calls(const Operation &operation, float *v, int n, int calls)
{
    for (int i = 0; i < calls / 4; i++)
        require(operation(v, n) == 0, "a call has failed");
    MPI_Barrier(MPI_COMM_WORLD);
    const double faults = page_faults(), start = MPI_Wtime();

    for (int i = 0; i < calls; i++)
        require(operation(v, n) == 0, "a call has failed");
    double cost[] = {MPI_Wtime() - start, page_faults() - faults};

    MPI_Allreduce(MPI_IN_PLACE, cost, 2, MPI_DOUBLE, MPI_MAX, MPI_COMM_WORLD);
    if (rank == 0)
        std::cout << "cost " << cost[0] / calls << ' ' << cost[1] / calls << std::endl;
}

// Returns n zeros, after checking the library's sum of that length.
static float *checked_vector(const Operation &sum, int n)
{
    auto *v = static_cast<float *>(std::aligned_alloc(4096, (n / 1024 + 1) * 4096UL));

    require(v != nullptr, "no memory for the vector");
    std::fill_n(v, n, 2 * rank + 1);
    require(sum(v, n) == 0 && std::count(v, v + n, ranks * ranks) == n,
            "a sum is wrong");
    std::fill_n(v, n, 0);
    return v;
}

// Reads and writes each value once, as any sum in place must.
static int one_pass(float *v, int n)
{
    using Vector = float __attribute__((vector_size(16)));
    auto *vectors = reinterpret_cast<Vector *>(v);

    for (int i = 0; i < n / 4; i++)
        vectors[i] *= 0.5F;
    return 0;
}

static void serve(const std::string &folder, const Operations &operations)
{
    std::ifstream requests(folder + "/" + std::to_string(rank));
    std::string name;
    float *v = nullptr;

    for (int n, calls, length = 0; requests >> name >> n >> calls; length = n) {
        if (n != length) {
            std::free(v);
            v = checked_vector(operations.at("sum"), n);
        }
        time_calls(operations.at(name), v, n, calls);
    }
    std::free(v);
}

static void run(const std::string &folder)
{
    MPI_Comm world = MPI_COMM_WORLD;
    Operations o;

#if defined(WITH_TALLY)
    tally_comm *c = nullptr;

    require(tally_comm_open_mpi(&c, &world) == TALLY_OK, "cannot open a communicator");
    o["sum"] = [&](float *v, int n) {
        return tally_all_reduce(c, v, n, TALLY_FLOAT32, TALLY_ADD);
    };
    o["max"] = [&](float *v, int n) {
        return tally_all_reduce(c, v, n, TALLY_INT32, TALLY_LARGEST);
    };
    o["broadcast"] = [&](float *v, int n) {
        return tally_broadcast(c, 0, v, n * sizeof *v);
    };
    o["all-gather"] = [&](float *v, int n) {
        return tally_gather_all(c, v + n / ranks * rank, n / ranks * sizeof *v, v);
    };
    o["barrier"] = [&](float *, int) { return tally_barrier(c); };
    o["pass:sum"] = one_pass;
    serve(folder, o);
    tally_comm_close(c);
#elif defined(WITH_CCL)
    auto store = rank == 0 ? ccl::create_main_kvs() : nullptr;
    auto address = store ? store->get_address() : ccl::kvs::address_type{};

    MPI_Bcast(address.data(), address.size(), MPI_BYTE, 0, world);
    auto c =
        ccl::create_communicator(ranks, rank, store ? store : ccl::create_kvs(address));

    o["sum"] = [&](float *v, int n) {
        auto attributes = ccl::create_operation_attr<ccl::allreduce_attr>();

        attributes.set<ccl::operation_attr_id::to_cache>(true);
        attributes.set<ccl::operation_attr_id::match_id>(
            ccl::string_class(std::to_string(n)));
        ccl::allreduce(v, v, n, ccl::reduction::sum, c, attributes).wait();
        return 0;
    };
    serve(folder, o);
#else
    o["sum"] = [&](float *v, int n) {
        return MPI_Allreduce(MPI_IN_PLACE, v, n, MPI_FLOAT, MPI_SUM, world);
    };
    o["max"] = [&](float *v, int n) {
        return MPI_Allreduce(MPI_IN_PLACE, v, n, MPI_INT, MPI_MAX, world);
    };
    o["broadcast"] = [&](float *v, int n) {
        return MPI_Bcast(v, n, MPI_FLOAT, 0, world);
    };
    o["all-gather"] = [&](float *v, int n) {
        return MPI_Allgather(MPI_IN_PLACE, 0, MPI_FLOAT, v, n / ranks, MPI_FLOAT,
                             world);
    };
    o["barrier"] = [&](float *, int) { return MPI_Barrier(world); };
    serve(folder, o);
#endif
}

int main(int argc, char **argv)
{
    int level = MPI_THREAD_SINGLE;

#ifdef WITH_CCL
    ccl::init();
    level = MPI_THREAD_MULTIPLE;
#endif
    MPI_Init_thread(&argc, &argv, level, &level);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    require(argc == 2, "usage: collectives FOLDER");
    run(argv[1]);
    return MPI_Finalize();
}
