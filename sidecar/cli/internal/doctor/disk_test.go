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

func TestATemporaryDirectoryThatCannotHoldBodiesIsReported(t *testing.T) {
	php, plain := checkup(t, clusterOne("127.0.0.1:1", "php: { root: /srv }")), checkup(t, clusterOne("127.0.0.1:1"))
	t.Setenv("TMPDIR", t.TempDir())
	expectNothing(t, php.disk())
	t.Setenv("TMPDIR", "/dev/null/tmp")
	expect(t, php.disk(), Wrong, "cannot write to /dev/null/tmp", "TMPDIR", "state_dir and limits.disk_buffers")
	expectNothing(t, plain.disk())
}
