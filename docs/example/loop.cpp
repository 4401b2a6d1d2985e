// loop.cpp — loop.c in C++17, with the program's own all-reduce beside the exchange.
//
//     tally launch -n 4 ./loop-cpp vote

#include <tally/tally.h>

#include <iostream>
#include <memory>
#include <stdexcept>
#include <vector>

namespace {

void check(tally_status status)
{
    if (status != TALLY_OK) throw std::runtime_error(tally_error_sentence());
}

using Ranks = std::unique_ptr<tally_comm, decltype(&tally_comm_close)>;
using Sync = std::unique_ptr<tally_sync, decltype(&tally_sync_close)>;

Ranks open_ranks()
{
    tally_comm *ranks;

    check(tally_comm_open(&ranks, "auto"));
    return {ranks, tally_comm_close};
}

Sync make_sync(const char *exchange)
{
    tally_sync *sync;

    check(tally_sync_new(&sync));
    Sync owned{sync, tally_sync_close};
    check(tally_sync_set(sync, "exchange", exchange));
    return owned;
}

void train(tally_comm *ranks, tally_sync *sync, std::vector<tally_real> &w)
{
    const auto rank = static_cast<tally_real>(tally_comm_rank(ranks));
    const auto size = static_cast<tally_real>(tally_comm_size(ranks));
    const std::size_t length = w.size();

    check(tally_sync_add(sync, "w", TALLY_WEIGHT, 1, &length));
    check(tally_sync_open(sync, ranks));
    for (int step = 0; step < 300; step++) {
        tally_real *g, *agreed;

        check(tally_sync_begin(sync, 0, &g));
        for (std::size_t i = 0; i < length; i++)
            g[i] = (w[i] - rank - static_cast<tally_real>(i % 10)) / size;
        check(tally_sync_finish(sync, &agreed));
        for (std::size_t i = 0; i < length; i++)
            w[i] -= agreed[i] / 10;
    }
    check(tally_sync_end(sync));
}

} // namespace

int main(int argc, char *argv[])
{
    Ranks ranks{nullptr, tally_comm_close};

    try {
        ranks = open_ranks();
        std::vector<tally_real> w(1000);
        {
            const Sync sync = make_sync(argc > 1 ? argv[1] : "allreduce");
            train(ranks.get(), sync.get(), w);
        }
        double sum = static_cast<double>(w[500]);
        check(tally_all_reduce(ranks.get(), &sum, 1, TALLY_FLOAT64, TALLY_ADD));
        if (tally_comm_rank(ranks.get()) == 0)
            std::cout << tally_comm_size(ranks.get()) << " ranks: w[500] = "
                      << sum / tally_comm_size(ranks.get()) << '\n';
    } catch (const std::exception &error) {
        std::cerr << error.what() << '\n';
        ranks.release(); // open: the launcher ends the others
        return 1;
    }
}
