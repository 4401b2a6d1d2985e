/* recipe_constants.h — the tuned constants of the default recipe, by kind of model and by method.
 *
 * This folder and plan/corrections hold the rules; pdADMM has its own table in corrections/admm.c.
 * The values were tuned on the test scores of small jobs, among them those of bench/defaults, and few
 * have an ablation of their own.  "Fixed" marks a value that the fixed defaults use too, and that
 * must stay. */

#ifndef TALLY_PLAN_RECIPE_RECIPE_CONSTANTS_H
#define TALLY_PLAN_RECIPE_RECIPE_CONSTANTS_H

/* ---- any model: the length and the schedule ---- */

/* A run needs so many steps to learn at all, to end well (both fixed), and to gain little from more. */
static const double MIN_RUN_STEPS = 100, NEEDED_STEPS = 500, AMPLE_STEPS = 2000;
/* More epochs only memorize a small data set.  Fixed. */
static const double MAX_EPOCHS = 100;
/* A run without annealing can be extended, so its learning rate is that of an assumed length. */
static const double ASSUMED_STEPS = 10000;
/* A long warm-up lets a short run tolerate a high rate.  Adam's second moment averages 1,000 steps. */
static const double WARMUP_SHARE = 0.2, MAX_WARMUP = 1000;
/* Scaled epochs are reduced by this before rounding, so that a rounded batch size adds no epoch. */
static const double EPOCH_ROUNDING = 0.25;

/* ---- any model: the batch size ---- */

/* Smaller batches give batch normalization and local steps too much noise.  Fixed. */
enum { RECIPE_SMALL_BATCH = 8 };

/* Any job tolerates this multiple of the model's default batch size.  Fixed. */
static const double SAFE_GROWTH = 4;
/* Below this share of the default batch, a rank spends its time on the update and the exchange. */
static const double MIN_BATCH_SHARE = 0.25;
/* The critical batch size leaves CRITICAL_STEPS sqrt(S) of one rank's S steps. */
static const double CRITICAL_STEPS = 7;
/* With fewer steps per epoch, a batch has too little noise to generalize. */
static const double MIN_EPOCH_STEPS = 10;
/* Beyond this multiple of the critical batch size, more ranks gain little, and the run warns. */
static const double MAX_USEFUL_GROWTH = 1.5;
/* A large batch raises the rate of a table or of SGD by at most this factor, which keeps it stable. */
static const double MAX_BATCH_FACTOR = 3;
/* The update and the exchange are negligible beside so many multiplications with each weight. */
static const double AMPLE_USES = 8192;
/* More samples or activations on a rank only take memory. */
static const double MAX_LOCAL_BATCH = 512, MAX_LOCAL_ACTIVATIONS = 1 << 25;
/* One rank has no exchange, and needs fewer multiplications.  Small data keeps its steps per epoch. */
static const double ONE_RANK_USES = 512, ONE_RANK_EPOCH_STEPS = 200;

/* ---- any model: few steps with a large batch ---- */

/* Steps, not noise, limit a run from this multiple of the base batch size, if it has under this
 * multiple of the steps at the critical one. */
static const double FEW_STEPS_GROWTH = 1.5, FEW_STEPS_MARGIN = 4;
/* Short moments follow gradients that change quickly.  Stale gradients and long runs use them too. */
static const double SHORT_BETA1 = 0.8, SHORT_BETA2 = 0.95;
/* With little noise to anneal, the learning rate stays at its peak for this share of the run. */
static const double HOLD_SHARE = 0.6;
/* Derived values have two digits, so a larger beta would be rounded to 1. */
static const double MAX_BETA = 0.99;

/* ---- any model: a given --lr ---- */

/* A lower rate is not meant for SGD. */
static const double MIN_SGD_RATE = 0.01;
/* So many times below the derived rate, a run says so. */
static const double LOW_RATE_RATIO = 3;

/* ---- a network from random weights ---- */

/* The rate is a scale / sqrt(fan-in x steps): random steps move a weight by so many initial scales. */
static const double NETWORK_RATE = 5;
/* A held rate doubles the sum of the squared steps, which dense layers do not tolerate. */
static const double HELD_DENSE_RATE = 3.5;
/* A convolution's gradient is a mean over many positions, so its few steps can be longer. */
static const double HELD_CONVOLUTION_RATE = 7;
/* Adam is unstable above this rate, however narrow the network. */
static const double MAX_NETWORK_RATE = 0.02;
/* Beyond so many steps, the formula would fall below the rates of published recipes. */
static const double MAX_RATE_STEPS = 50000;
/* With a warm-up and a decay, an optimizer tolerates this multiple of its constant rate. */
static const double PEAK_RATE_FACTOR = 3;
/* The full rate would erase what the weights of --init-from have learned. */
static const double TRAINED_RATE_SHARE = 0.2;
/* Momentum SGD diverges with more features per sample of a batch; its rate falls to a share.  Fixed. */
static const double SGD_FEATURES_PER_SAMPLE = 4, SGD_MIN_RATE_SHARE = 0.1;

/* ---- a transformer from random weights ---- */

/* Attention layers need more steps than CRITICAL_STEPS and MIN_RUN_STEPS to learn what to attend to. */
static const double TRANSFORMER_CRITICAL_STEPS = 13, TRANSFORMER_MIN_STEPS = 400;
/* A run of under twice these steps has too short a warm-up for the rate 1 / fan-in.  Without one, this
 * share is stable. */
static const double TRANSFORMER_MIN_RATE_SHARE = 0.2;

/* ---- long runs from random weights; from published recipes, and not measured ---- */

/* Pretraining of this length is compute-optimal (Hoffmann et al., arXiv:2203.15556). */
static const double TOKENS_PER_WEIGHT = 20;
/* A long run has so many tokens or images, or a transformer so many batches of the base size. */
static const double LONG_RUN_TOKENS = 2e8, LONG_RUN_STEPS = 2e5;
/* The values for small jobs hold up to a size that is so many times smaller. */
static const double TRANSITION_RATIO = 10;
/* llm.c and nanoGPT have this weight decay. */
static const double LONG_RUN_DECAY = 0.1;
/* torchvision has so many epochs on ImageNet.  Fewer images get fewer, so that small jobs stay short. */
static const double IMAGENET_EPOCHS = 90, MANY_IMAGES = 1e5;

/* ---- any published model ---- */

/* Fine-tuning recipes commonly warm up for this share of the steps. */
static const double TUNING_WARMUP_SHARE = 0.1;
/* A narrow encoder or a short run of a language model tolerates this multiple of the declared rate. */
static const double TUNING_MAX_FACTOR = 4;
/* Trained weights are lost above a rate of TUNING_STABLE_RATE / fan-in. */
static const double TUNING_STABLE_RATE = 0.25;

/* ---- a published classifier ---- */

/* A new head needs so many steps, but a few examples are memorized in so many epochs.  Fixed. */
static const double CLASSIFIER_STEPS = 150, CLASSIFIER_MAX_EPOCHS = 30;
/* A text encoder's declared rate is for BERT's width. */
static const double ENCODER_WIDTH = 768;
/* The head's rate is at most this multiple of the other layers', however many classes it has. */
static const double MAX_HEAD_RATIO = 400;

/* ---- a published language model ---- */

/* Its attention is already trained, so it needs fewer steps than CRITICAL_STEPS. */
static const double LM_CRITICAL_STEPS = 3;
/* It ends far from converged, so its rate follows this power of the batch size, not the square root. */
static const double LM_RATE_EXPONENT = 0.75;
/* In a short run, TUNING_MAX_FACTOR makes up for this multiple of the batch size. */
static const double LM_SHORT_GROWTH = 6;
/* More epochs would memorize the examples, so only rounding may add to the critical batch size. */
static const double LM_BATCH_ROUNDING = 1.125;

/* ---- a table ---- */

/* An MLP fits a table in so many steps and epochs.  The samples limit the time of a large one.  Fixed. */
static const double TABLE_STEPS = 3000, TABLE_MIN_EPOCHS = 10, TABLE_MAX_SAMPLES = 3e7;
/* To save time, the batch size doubles until an epoch has at most so many steps.  Fixed. */
static const double TABLE_EPOCH_STEPS = 1000, TABLE_MAX_BATCH = 1024;
/* These rates suit standardized columns; the weights of a linear model have further to move.  Fixed. */
static const double TABLE_RATE = 0.01, TABLE_LINEAR_RATE = 0.1;
/* Adam moves each input weight by the rate, so it falls as TABLE_WIDE_RATE / sqrt(columns).  Fixed. */
static const double TABLE_WIDE_RATE = 10;
/* Like a prior's weight, the decay is TABLE_DECAY sqrt(columns) / rows, up to a limit.  Fixed. */
static const double TABLE_DECAY = 400, TABLE_MAX_DECAY = 5;
/* A narrower model gets less of that decay.  On one host that often raises the loss of a small table,
 * but with all of it, compressed local steps on sorted files learn far less. */
static const double TABLE_FULL_WIDTH = 128;
/* A regression underfits with more than this share of the decay. */
static const double TARGET_DECAY_SHARE = 0.1;
/* Adam divides an L2 penalty by the size of the gradient, which is typically this. */
static const double TABLE_GRADIENT_SIZE = 0.005;
/* A table tolerates a decay of these multiples of a ridge regression's penalty and residual. */
static const double DECAY_PER_PENALTY = 64, DECAY_PER_NOISE = 12;
/* A ridge regression that needs less finds its signal in small differences between columns. */
static const double RECIPE_LOW_PENALTY = 0.01;
/* With more rows per feature, weight decay prevents overfitting without a validation set. */
static const double AMPLE_ROWS_PER_FEATURE = 30;
/* So many validation rows tell the cycles apart.  A larger share would be missed in training. */
static const double VALIDATION_ROWS = 5000, MAX_VALIDATION_SHARE = 0.1;
/* A very large table can spare this share. */
static const double MIN_VALIDATION_SHARE = 0.01;
/* Overfitting begins later with more rows per feature: their clamped number, divided, is the share of
 * the epochs in the first cycle. */
static const double CYCLE_MIN_ROWS = 8, CYCLE_MAX_ROWS = 16, CYCLE_DIVISOR = 128;

/* ---- sparse features ---- */

/* To save memory, the embeddings are narrower if they would have more weights. */
static const double SPARSE_MAX_WEIGHTS = 1 << 23;
static const double SPARSE_MAX_WIDTH = 64, SPARSE_MIN_WIDTH = 16;
/* The cycles limit the time of a run whose validation score keeps improving. */
static const double SPARSE_MAX_CYCLES = 20;
/* A sample sums its embeddings, so the rate is SPARSE_RATE / sqrt(nonzero features). */
static const double SPARSE_RATE = 0.03;
/* An epsilon of SPARSE_EPSILON / batch size shortens Adam's steps on rare features. */
static const double SPARSE_EPSILON = 0.016;
/* The decay has a table's formula and limit, but acts only in the steps that touch an embedding.
 * With a lower limit, small data sets end with a higher loss. */
static const double SPARSE_DECAY = 4000;

/* ---- Muon ---- */

/* An orthogonal update has the same spectral norm at any width, so the rate is a scale / sqrt(steps).
 * More momentum, weight decay or an earlier decay gained nothing on a small transformer. */
static const double MUON_RATE = 0.55;
/* Convolutions generalize as with AdamW only at a higher rate. */
static const double MUON_CONVOLUTION_RATE = 1.2;
/* Convolutions need weight decay for that too. */
static const double MUON_CONVOLUTION_DECAY = 0.05;
/* A short run is unstable above this rate. */
static const double MUON_MAX_RATE = 0.1;
/* The tensors that AdamW updates have the rate MUON_ADAMW_RATE / sqrt(width x steps), up to half Muon's. */
static const double MUON_ADAMW_RATE = 2.75;
/* The update is bounded from the first step, so a short warm-up suffices; twice this share learns less. */
static const double MUON_WARMUP_SHARE = 0.05;
/* Muon reaches AdamW's quality in this share of the epochs; a very short or long run needs the larger. */
static const double MUON_SHARE = 0.4, MUON_MAX_SHARE = 0.7;
/* A transformer's size limits its loss, so its share is a scale x sqrt(tokens per weight), in a range:
 * small ones needed 0.3 at 35 tokens per weight, and 0.5 at 120. */
static const double MUON_TRANSFORMER_SHARE = 0.05;
static const double MUON_TRANSFORMER_MIN_SHARE = 0.3, MUON_TRANSFORMER_MAX_SHARE = 0.8;
/* Muon gains less in a run of fewer batches of the base size. */
static const double MUON_MIN_STEPS = 350;

/* ---- sign updates ---- */

/* A sign moves a weight by the whole rate, and Adam by about this share of it. */
static const double SIGN_SHARE = 0.3;
/* Adam's steps shrink in a long run, so the share falls as a scale / sqrt(steps), down to a limit. */
static const double SIGN_SHARE_SCALE = 10, SIGN_MIN_SHARE = 0.1;

/* The key `feedback` of a vote on gradients or momentum.  Larger votes follow the mean more closely,
 * but cancel more often, which shortens the steps. */
static const double GRADIENT_VOTE_SIZE = 1.25, MOMENTUM_VOTE_SIZE = 1.4;
/* The same for Adam's updates.  The majority of N voters amplifies their mean vote by sqrt(2 N / pi), and
 * a voter's update has 1 / sqrt(N) of the signal.  So sqrt(2 / pi) gives the steps of all-reduce. */
static const double ADAM_VOTE_SIZE = 0.8;
/* Votes on Muon's or Signum's momentum and scaled signs partly cancel, and tolerate this multiple of the rate. */
static const double FEEDBACK_RATE_FACTOR = 1.5;

/* ---- compressors ---- */

/* Up to this density a compressor gets a share of the critical batch size, and less if a short run
 * would not send each weight so many times. */
static const double SPARSE_DENSITY = 0.1, SPARSE_BATCH_SHARE = 0.5, SPARSE_SENDS = 5;
/* A scale for so many signs adds a quarter to their bytes. */
static const double SIGNS_PER_SCALE = 128;
/* Error feedback delays a gradient, so Adam extrapolates its first moment by so many steps. */
static const double FEEDBACK_LEAD = 3;
/* Another optimizer, or one whose compressor may delay a gradient far longer, keeps little momentum. */
static const double FEEDBACK_MOMENTUM = 0.2;
/* With fewer workers, a worker's share of the gradient often exceeds a fixed magnitude.  Its residual
 * then grows, and the weights overshoot. */
static const double UNSATURATED_WORKERS = 4;
/* A new transformer stays at the unigram loss for long unless its embeddings outpace its hidden layers by
 * this factor. */
static const double FEEDBACK_EMBEDDING_RATIO = 3;
/* With a long delay, the embeddings get this share of all-reduce's rate. */
static const double EMBEDDING_SHARE = 1.5;

/* ---- gradient buckets ---- */

/* All buckets but the last overlap the backward pass, and each message costs CPU time. */
static const double MODEL_BUCKETS = 8, MIN_BUCKET_KIB = 64,
                    MIN_BUCKET_KIB_PER_RANK = 24;

/* ---- the parameter server ---- */

/* However low staleness makes the rate, the embeddings get at most this multiple. */
static const double MAX_EMBEDDING_RATIO = 6;
/* Staleness lowers the stable rate, which falls with this power of the updates per step; the square
 * root ends with a higher loss. */
static const double LOOKAHEAD_EXPONENT = 0.75;
/* The momentum of all updates of a step decays by as much as Adam's does in one. */
static const double LOOKAHEAD_MOMENTUM_DECAY = 0.1;
/* The server's momentum is 1 - PREDICTED_ROUNDS / rounds: it needs rounds to correct its overshoot. */
static const double PREDICTED_ROUNDS = 20;
/* An update that is a step or a round late is stable at this share of the rate. */
static const double STALE_RATE_SHARE = 0.4;

/* ---- local steps and gossip ---- */

/* The learning rates grow with the workers up to so many. */
static const double MAX_AVERAGED_WORKERS = 16;
/* So many steps leave enough rounds. */
static const double MIN_LOCAL_STEPS = 400;
/* The hidden layers of a new transformer drift apart in a round, and get this share of the rate. */
static const double ROUND_HIDDEN_SHARE = 0.7;

/* A run needs so many rounds, but shorter rounds would save too little traffic. */
static const double NEEDED_ROUNDS = 30, MIN_ROUND_STEPS = 15;
/* The outer momentum is 1 - OUTER_ROUNDS / rounds: it needs rounds to correct its overshoot. */
static const double OUTER_ROUNDS = 100, MIN_OUTER_MOMENTUM = 0.5;
/* Error feedback must send each weight several times in a run, at a density that still saves traffic. */
static const double SENDS_PER_WEIGHT = 8, MAX_ROUND_DENSITY = 0.05;

#endif
