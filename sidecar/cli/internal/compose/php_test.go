package compose

import (
	"strings"
	"testing"
)

// officialPHP has the settings of php:8-fpm.
func officialPHP() *Image {
	return &Image{Entrypoint: []string{"docker-php-entrypoint"}, Cmd: []string{"php-fpm"}, ExposedPorts: map[string]struct{}{"9000/tcp": {}}}
}

// inEachForm attaches a sidecar to the service shop, and returns the errors by form. A nil image is not on this machine.
func inEachForm(keys string, image *Image, port int, earlier Earlier) map[string]error {
	text, target, o := []byte("services:\n  shop: { "+keys+" }"), Target{"shop", port}, Options{Earlier: earlier}
	if image != nil {
		o.Inspect = images(*image)
	}
	errs := map[string]error{}
	_, errs["separate"] = Make("compose.yaml", text, []Target{target}, o)
	_, errs["inside"] = Inside("compose.yaml", text, target, o)
	_, errs["services"] = Services("compose.yaml", text, []Target{target}, o)
	return errs
}

func namesPHPGuide(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "compose.yaml:2: shop: it runs PHP-FPM") && strings.Contains(err.Error(), "docs/guides/php.md")
}

func TestPHPFPMIsRefusedWithTheNameOfItsGuide(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys  string
		image *Image
		port  int
	}{
		{"image: shop", officialPHP(), 9000},
		{"build: .", officialPHP(), 9074},
		{"image: shop, ports: ['8080:80']", officialPHP(), 80},
		{"image: shop, command: [-d, memory_limit=1G]", officialPHP(), 9000},
		{"image: shop", &Image{Entrypoint: []string{"docker-entrypoint.sh"}, Cmd: []string{"php-fpm"}}, 9000},
		{"image: shop", &Image{Entrypoint: []string{"/usr/sbin/php-fpm83", "-F"}}, 9001},
		{"image: shop", &Image{Cmd: []string{"/bin/sh", "-c", "cron && exec $SERVER 2>&1\n"}, Env: []string{"SERVER=php-fpm"}}, 9000},
		{"image: shop, command: sh -c 'migrate && /usr/sbin/php-fpm8.2 -F; '", nil, 9000},
		{"image: shop, entrypoint: php-fpm, expose: [8080]", nil, 8080},
		{"image: 'php:8-fpm'", nil, 9000},
		{"image: 'wordpress:fpm', command: -F", nil, 9000},
		{"image: 'registry.example:5000/nextcloud:31-fpm-alpine'", nil, 9000},
		{"image: bitnami/php-fpm", nil, 9000},
	} {
		for form, err := range inEachForm(c.keys, c.image, c.port, Earlier{}) {
			if !namesPHPGuide(err) {
				t.Errorf("%s, %s, %v, port %d: %v", form, c.keys, c.image, c.port, err)
			}
		}
	}
}

func TestHTTPServersAreNotTakenForPHPFPM(t *testing.T) {
	t.Parallel()
	script := &Image{Entrypoint: []string{"/start.sh"}, Cmd: []string{"php-fpm"}, ExposedPorts: map[string]struct{}{"80/tcp": {}, "9000/tcp": {}}}
	for _, c := range []struct {
		keys  string
		image *Image
		port  int
	}{
		{"image: minio", &Image{Cmd: []string{"minio", "server"}}, 9000},
		{"image: 'php:8-fpm', command: php -S 0.0.0.0:9000", officialPHP(), 9000},
		{"image: 'php:8-fpm'", &Image{Cmd: []string{"supervisord", "-c", "/etc/php-fpm"}}, 8081},
		{"image: shop, command: sh -c 'php-fpm -D; ./serve'", officialPHP(), 3000},
		{"image: shop, command: sh -c 'nginx && php-fpm'", officialPHP(), 81},
		{"image: shop, command: sh -c 'service apache2 start; php-fpm'", officialPHP(), 81},
		{"image: shop, command: sh -c 'php artisan serve --port 8001 & php-fpm'", officialPHP(), 8001},
		{"image: shop", script, 80},
		{"image: shop", script, 8081},
		{"image: shop, ports: ['80:8080']", script, 8080},
		{"image: shop", officialPHP(), 0},
	} {
		for form, err := range inEachForm(c.keys, c.image, c.port, Earlier{}) {
			if err != nil {
				t.Errorf("%s, %s, %v, port %d: %v", form, c.keys, c.image, c.port, err)
			}
		}
	}
}

func TestAWebServerBesidePHPFPMMayHaveItsUsualPort(t *testing.T) {
	t.Parallel()
	if err := inEachForm("image: shop, command: sh -c 'nginx && php-fpm'", officialPHP(), 9000, Earlier{})["separate"]; err != nil {
		t.Error(err)
	}
}

func TestTheNameOfAnAbsentImageCountsOnlyIfItIsClear(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{
		"image: 'php:8-apache'", "image: 'serversideup/php:8.3-fpm-nginx'", "image: richarvey/nginx-php-fpm", "image: fpm/site",
		"image: 'shop:fpm', build: .", "image: 'php:8-fpm', command: php artisan serve",
	} {
		if err := inEachForm(keys, nil, 9000, Earlier{})["separate"]; err != nil {
			t.Errorf("%s: %v", keys, err)
		}
	}
}

func TestAnAbsentImageOnThePortOfPHPFPMGetsANote(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys  string
		port  int
		noted bool
	}{
		{"build: .", 9000, true}, {"build: ., network_mode: bridge", 9000, true}, {"build: ., command: serve", 9000, false}, {"build: .", 3000, false}, {"image: hipages/php-fpm_exporter", 9253, false},
	} {
		result, err := Make("compose.yaml", []byte("services:\n  shop: { "+c.keys+" }"), []Target{{"shop", c.port}}, Options{})
		if err != nil || strings.Contains(strings.Join(result.Notes, "\n"), "docs/guides/php.md") != c.noted {
			t.Errorf("%+v: got %+v, %v", c, result, err)
		}
	}
}

func TestAnExaminedImageWithoutACommandGetsNoNoteAboutPHP(t *testing.T) {
	t.Parallel()
	_, result := override(t, "services:\n  shop: { image: shop }", Options{Inspect: images(Image{})}, Target{"shop", 9000})
	if strings.Contains(sprint(result.Notes), "PHP") {
		t.Errorf("the notes are %q", result.Notes)
	}
}

func TestTheCommandGivenToInitDecidesWhetherPHPFPMRuns(t *testing.T) {
	t.Parallel()
	for command, refused := range map[string]bool{"php-fpm -F": true, "php artisan serve": false} {
		o := Options{App: strings.Fields(command), Inspect: images(*officialPHP())}
		_, err := Inside("compose.yaml", []byte("services:\n  shop: { image: shop }"), Target{"shop", 9000}, o)
		if namesPHPGuide(err) != refused || !refused && err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func TestPHPFPMGetsASidecarWhoseConfigurationHasPHP(t *testing.T) {
	t.Parallel()
	for value, refused := range map[string]bool{"true": false, "{ root: /var/www/html }": false, "false": true, "null": true} {
		config := EarlierConfig{Text: []byte("app: ':9000'\nclusters: { app: { php: " + value + " } }"), Stays: true}
		for form, err := range inEachForm("image: shop", officialPHP(), 9000, Earlier{Configs: map[string]EarlierConfig{"shop": config}}) {
			if namesPHPGuide(err) != refused || !refused && err != nil {
				t.Errorf("%s, php: %s: %v", form, value, err)
			}
		}
	}
}
