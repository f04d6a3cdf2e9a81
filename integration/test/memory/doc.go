// Package memory tests that the built program keeps a memory limit of cgroup v2, which also counts the data in
// sockets. `make memory` runs it.
//
// The test binary boots Debian's kernel in QEMU, without a network device, and runs there as the first process.
// So the tests depend on neither the host's kernel nor its cgroups. Time in that machine is fake: its one
// processor executes an instruction in each nanosecond, and the clock jumps ahead when it is idle.
package memory
