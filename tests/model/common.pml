// What all models declare, and check.py reads:
//
//   SEARCH(S)             -DS selects a topology and its bounds. No property may be violated there.
//   RULE(name, S)         With -DS -DWITHOUT=name the rule is off, and a property must be violated.
//                         Its comment cites a heading of PROTOCOL.md.
//   ASSUMPTION(name, S)   The same for what pgcm does not ensure. pgcm-guarantees(7) states these limits.
//   GOAL(name, S)         With -DS -DFIND=name the search must reach that situation.
//
// Each d_step is one atomic step, and any time may pass before the next. So a lost message, a partition and a frozen
// agent need no steps of their own.
#define SEARCH(name)
#define RULE(name, search) mtype = { name };
#define ASSUMPTION(name, search) mtype = { name };
#define GOAL(name, search) mtype = { name };

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef FIND
#define FIND 0
#endif

#define ON(rule) (WITHOUT != rule)
#define BY(rule, condition) (WITHOUT == rule || (condition))

// The two properties. They are variables so that a failed assertion shows the name.
bool no_commit_is_lost = true, one_node_acknowledges = true, goal_is_not_reached = true;
#define CHECK(property, condition) property = (condition); assert(property)
#define REACHED(goal, condition) CHECK(goal_is_not_reached, !(FIND == goal && (condition)))

#define NOBODY 7
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define WHEN(condition, statements) if :: condition -> statements :: else fi

// Scratch variables of one step. The breadth-first search of --trace allows no hidden ones.
#ifdef TRACE
byte i, j;
#else
hidden byte i, j;
#endif
