/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What ./random puts around each guard. The variable HF_MUTANTS has the names
 * of the mutants that are switched on. The other guards count how often they
 * are provoked, which means that their mutant would have acted differently.
 * A simulation that passes prints "provoked NAME SURELY PERHAPS" for each.
 */
#ifndef TESTS_SIM_FLEET_MUTANTS_PROBE_H
#define TESTS_SIM_FLEET_MUTANTS_PROBE_H

#include <stdbool.h>

struct hf_op;

struct probe {
    const char *name;
    bool is_on;
    unsigned int surely;
    unsigned int perhaps;
};

/* ./random generates this array. It ends with an entry without a name. */
extern struct probe probes[];

/* A guard is an expression with the value `actual`. Returns `actual`. */
bool probe_value(struct probe *probe, bool actual, bool mutated);
/* A guard has just added a condition to the operation's transaction. */
void probe_condition(struct probe *probe, const struct hf_op *op);
/* A guard has set the identity that the operation's next request expects. */
void probe_identity(struct probe *probe, const struct hf_op *op);
/* The operation gets an answer, which shows whether those two have mattered. */
void probe_answer(const struct hf_op *op);

#endif
