package php

import (
	"os"
	"syscall"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
)

const private = "404 .htaccess denies access"

func TestTheNearestAccessRuleDecides(t *testing.T) {
	t.Parallel()
	dir := newDir(t, "index.php", ".htaccess=RewriteEngine on", "site.css=x", "database/a.txt=x",
		"data/.htaccess=\uFEFF"+denyAll, "data/index.html=x", "data/pages/staff/pay.txt=x", "data/pages/staff/pay.txt.gz=x",
		"data/cache/.htaccess=Options -Indexes", "data/cache/a.txt=x", "data/open/.htaccess="+grantAll, "data/open/deep/a.txt=x",
		"wide/.htaccess=\xff\xfeD\x00e\x00n\x00y\x00 \x00f\x00r\x00o\x00m\x00 \x00a\x00l\x00l\x00", "wide/a.txt=x", "pipe/a.txt=x")
	must(t, syscall.Mkfifo(dir+"/pipe/.htaccess", 0o600))
	expect(t, NewSite(Options{Dir: dir, Fallback: "index.php"}), map[string]string{
		"GET /data/pages/staff/pay.txt": private, "HEAD /data/pages/staff/pay.txt.gz": private, "GET /data/": private, "GET /data/cache/a.txt": private,
		"GET /wide/a.txt": private, "GET /data//pages/staff/pay.txt": "runs index.php",
		"GET /site.css": "200", "GET /database/a.txt": "200", "GET /data/open/deep/a.txt": "200", "GET /pipe/a.txt": "200",
	})
	expect(t, NewSite(Options{Dir: dir, Fallback: "data/index.html"}), map[string]string{"GET /cart": private})
	expect(t, NewSite(Options{Dir: dir + "/data"}), map[string]string{"GET /index.html": private})
}

func TestInAPrivateDirectoryOnlyFilesRunThatAreListedByName(t *testing.T) {
	t.Parallel()
	dir := newDir(t, "index.php", "bin/.htaccess="+denyAll, "bin/index.php", "bin/reset.php", "bin/cron.php")
	expect(t, NewSite(Options{Dir: dir, Fallback: "index.php", Run: []string{"/", "bin/cron.php"}}), map[string]string{
		"GET /bin/reset.php": private, "GET /bin/reset.php/all": private, "GET /bin/": private, "GET /bin/cron.php": "runs bin/cron.php",
	})
}

func TestLinksDoNotOpenAPrivateDirectory(t *testing.T) {
	t.Parallel()
	dir := newDir(t, "etc/htaccess="+denyAll, "site/data/pages/a.txt=x", "shared/.htaccess="+denyAll, "shared/a.txt=x", "shared/assets/a.css=x", "site/loop/a.txt=x")
	for name, target := range map[string]string{
		"site/data/.htaccess": dir + "/etc/htaccess", "site/pages": "data/pages", "site/a.txt": dir + "/site/data/pages/a.txt", "current": "site",
		"site/shared": "../shared", "site/assets": "../shared/assets", "site/.htaccess": "none", "site/loop/.htaccess": ".htaccess",
	} {
		must(t, os.Symlink(target, dir+"/"+name))
	}
	expect(t, NewSite(Options{Dir: dir + "/current", Links: []string{dir + "/shared"}}), map[string]string{
		"GET /data/pages/a.txt": private, "GET /pages/a.txt": private, "GET /a.txt": private, "GET /shared/a.txt": private,
		"GET /assets/a.css": "200", "GET /loop/a.txt": "404 cannot read loop/.htaccess",
	})
}

func TestAChangedAccessFileAppliesAtOnce(t *testing.T) {
	faketime.Parallel(t)
	faketime.Test(t, func(t *testing.T) {
		time.Sleep(100 * 365 * 24 * time.Hour) // fake time begins in 2000, and only the rules of older files are kept
		dir := newDir(t, "data/a.txt=x")
		s := NewSite(Options{Dir: dir})
		for i, step := range [][2]string{{"", "200"}, {denyAll, private}, {grantAll, "200"}, {"Deny from all", private}} {
			must(t, os.WriteFile(dir+"/data/.htaccess", []byte(step[0]), 0o600))
			expect(t, s, map[string]string{"GET /data/a.txt": step[1], "HEAD /data/a.txt": step[1]})
			if len(s.private.parsed) != i {
				t.Errorf("%d rules are kept after step %d", len(s.private.parsed), i)
			}
		}
		must(t, os.Remove(dir+"/data/.htaccess"))
		expect(t, s, map[string]string{"GET /data/a.txt": "200"})
	})
}

func TestABusyDirectoryIsLookedUpAgainAfterAMoment(t *testing.T) {
	faketime.Parallel(t)
	faketime.Test(t, func(t *testing.T) {
		dir := newDir(t, "data/a.txt=x", "data/sub/a.txt=x")
		s := NewSite(Options{Dir: dir})
		for range busyLookups {
			expect(t, s, map[string]string{"GET /data/a.txt": "200"})
		}
		must(t, os.WriteFile(dir+"/data/.htaccess", []byte(denyAll), 0o600))
		expect(t, s, map[string]string{"GET /data/a.txt": "200", "GET /data/sub/a.txt": private})
		time.Sleep(busyPeriod)
		for range 2 * busyLookups {
			expect(t, s, map[string]string{"GET /data/a.txt": private})
		}
	})
}
