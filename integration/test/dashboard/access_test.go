package dashboard_test

import (
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func shell(command string) error { return exec.Command("sh", "-c", command).Run() }

// faint returns the visible texts whose contrast with their background is lower than WCAG 2.2 AA
// demands (1.4.3): 4.5, or 3 for large text.
const faint = `(() => {
	const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true });
	const known = new Map();
	const colour = (text) => {
		if (!known.has(text)) {
			canvas.clearRect(0, 0, 1, 1);
			canvas.fillStyle = text;
			canvas.fillRect(0, 0, 1, 1);
			const [r, g, b, a] = canvas.getImageData(0, 0, 1, 1).data;
			known.set(text, [r, g, b, a / 255]);
		}
		return known.get(text);
	};
	const over = ([r, g, b, a], below) => [r, g, b].map((one, i) => one * a + below[i] * (1 - a));
	const light = (rgb) => {
		const [r, g, b] = rgb.map((one) => one / 255).map((one) => (one <= 0.04045 ? one / 12.92 : ((one + 0.055) / 1.055) ** 2.4));
		return 0.2126 * r + 0.7152 * g + 0.0722 * b;
	};
	const ground = (node) => (node ? over(colour(getComputedStyle(node).backgroundColor), ground(node.parentElement)) : [255, 255, 255]);
	const opacity = (node) => (node ? Number(getComputedStyle(node).opacity) * opacity(node.parentElement) : 1);
	const found = new Set();
	const check = (node, style, text) => {
		const below = ground(node);
		const [r, g, b, a] = colour(style.color);
		const [x, y] = [light(over([r, g, b, a * opacity(node)], below)), light(below)].toSorted((p, q) => q - p);
		const size = parseFloat(style.fontSize);
		const least = size >= 24 || (size >= 18.66 && Number(style.fontWeight) >= 700) ? 3 : 4.5;
		const contrast = (x + 0.05) / (y + 0.05);
		if (contrast < least) found.add(contrast.toFixed(2) + ' ' + node.tagName + '.' + node.className + ' ' + text.trim().slice(0, 40));
	};
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		const node = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !node.checkVisibility({ checkVisibilityCSS: true }) || node.closest(':disabled, noscript, textarea, option')) continue;
		check(node, getComputedStyle(node), texts.currentNode.data);
	}
	for (const field of document.querySelectorAll('input[placeholder]')) if (field.checkVisibility()) check(field, getComputedStyle(field, '::placeholder'), field.placeholder);
	return [...found].join('\n');
})()`

// nameless returns the controls without a name for screen readers, as the browser computes it.
const nameless = `(() => {
	const controls = [...(document.querySelector('dialog[open]') ?? document).querySelectorAll('button, a[href], input, select, textarea, dialog, [role=slider], [role=grid], [role=region]')].filter((one) => one.checkVisibility());
	if (!controls.some((one) => one.computedName)) return 'the browser computes no names';
	return controls.filter((one) => !one.computedName?.trim()).map((one) => one.outerHTML.slice(0, 200)).join('\n');
})()`

// unreachable returns the elements that a click changes, but that have no place in the order of the
// Tab key. The buttons in a grid are reached with arrow keys.
const unreachable = `[...document.querySelectorAll('button, a[href], input, select, textarea, [role=slider]')]
	.filter((one) => one.checkVisibility() && one.tabIndex < 0 && !one.closest('[role=grid]')).map((one) => one.outerHTML).join('\n')`

func TestEveryTextHasContrastAndEveryControlAName(t *testing.T) {
	t.Parallel()
	all, one := newBackends(t, 2)
	s := start(t, "shop", clusters(one, one)+"admin: { listen: ADMIN, edit: true, overrides: true }\n", tenants)
	all[0].end()
	p := open(t, s.link())
	p.awaitText("#live", "live")
	for i := range 9 {
		s.ask([]string{"/one/a", "/one/bad", "/one/b"}[i%3], "X-Tenant: "+[]string{"globex", "initech", "acme"}[i%3])
	}
	if told, err := s.command("override", "one", "--delay", "1ms", "--header", "x-test=1").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, told)
	}
	p.awaitText("#problems li", "In cluster one, 1 of 2 backends is down")
	p.awaitText(".failures li", "3 × no cluster")
	check := func(what string) {
		t.Helper()
		if texts := p.eval[string](faint); texts != "" {
			t.Errorf("%s has faint texts:\n%s", what, texts)
		}
		if names := p.eval[string](nameless); names != "" {
			t.Errorf("%s has controls without a name:\n%s", what, names)
		}
		if controls := p.eval[string](unreachable); controls != "" {
			t.Errorf("%s has controls that the Tab key does not reach:\n%s", what, controls)
		}
	}
	for _, width := range []int64{390, 1400} {
		for _, scheme := range []string{"light", "dark"} {
			p.size(width, scheme)
			for _, view := range views() {
				p.view(view)
				p.await(`document.querySelector('main > section')`)
				if view == "script" {
					p.await(`document.querySelector('.editor textarea').value`)
					p.replace("const x = 1 // no\nfunction route( {\n")
					p.click("Validate")
					p.awaitText(".report .lead", "Invalid")
				}
				check(view + " " + scheme)
			}
			p.view("requests")
			p.await(`document.querySelector('button.request')`)
			p.exec(`document.querySelector('button.request').click()`)
			p.awaitText("dialog[open] h3", "Outcome")
			check("an explanation, " + scheme)
			p.do(chromedp.Click("dialog[open] .close"))
		}
	}
	p.wantQuiet(s.admin)
}

func TestAChartIsReadWithTheArrowKeys(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), pathRoutes)
	p := open(t, s.link())
	s.ask("/one/a")
	p.await(`document.querySelector('[data-cluster=one] .plot')?.ariaValueText.startsWith('all: all 0.')`)
	p.do(chromedp.Focus("[data-cluster=one] .plot"), chromedp.KeyEvent(kb.ArrowLeft))
	p.await(`/^\d\d:\d\d:\d\d: all /.test(document.activeElement.ariaValueText)`)
	p.wantQuiet(s.admin)
}
