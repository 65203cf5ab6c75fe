/**
 * The two programs that the chart {@code lockstep} runs on each storage node. {@code NodeMachine}
 * keeps the node's daemons running. {@code NodeOperator} carries out the decisions of {@code
 * tools.rollout}. Each is one loop on the main thread.
 */
package io.lockstep.tools.kubernetes;
