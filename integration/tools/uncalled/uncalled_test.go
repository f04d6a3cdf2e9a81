package main

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestFindsAMethodThatOnlyTestsCall(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module shop\n")},
		"cart.go": {Data: []byte(`package shop
			import "io"
			type Cart struct{}
			func (Cart) Called()      {}
			func (Cart) Tested()      {}
			func (Cart) Close() error { return nil }
			func (Cart) Read()        {}
			func Use() io.Closer { Cart{}.Called(); return Cart{} }`)},
		"cart_test.go": {Data: []byte("package shop\nvar _ = Cart.Tested")},
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := uncalled(dir, ".")
	if want := []string{"shop.Cart.Tested", "shop.Cart.Read"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := uncalled(dir, "./missing"); err == nil {
		t.Error("a package that does not exist passes")
	}
}
