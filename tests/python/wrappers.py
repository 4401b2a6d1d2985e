"""wrappers.py [CASE...] — runs the cases of the wrappers, of shard and of the collectives in one launch."""

import cases
import cases_collectives
import cases_ddp
import cases_optimizer
import cases_replicas
import cases_shard
import cases_strategies

cases.run(cases_optimizer, cases_ddp, cases_replicas, cases_shard, cases_collectives, cases_strategies)
