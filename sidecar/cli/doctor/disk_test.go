package doctor

import "testing"

func TestAStateDirThatCannotHoldUploadsIsReported(t *testing.T) {
	t.Parallel()
	const disk = "\nlimits: { disk_buffers: 1GiB }"
	buffers := clusterOne("127.0.0.1:1", "buffer: true") + "\nstate_dir: "
	expect(t, checkup(t, buffers+"/dev/null/state"+disk).disk(), Wrong, "state_dir", "503", "cannot write to /dev/null/state")
	expectNothing(t, checkup(t, buffers+t.TempDir()+"/new"+disk).disk())
	expectNothing(t, checkup(t, buffers+"/dev/null/state").disk())
}
