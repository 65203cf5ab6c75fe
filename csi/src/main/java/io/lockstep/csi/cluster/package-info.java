/** How the driver reaches its cluster. Each call has a connection of its own. */
package io.lockstep.csi.cluster;
