package appenv

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// javaFinalVariable holds options that take precedence over those of the command line.
const javaFinalVariable = "_JAVA_OPTIONS"

const trustStoreOption = "-Djavax.net.ssl.trustStore"

// JavaStore describes the trust store that an app has chosen. The zero value means Java's default.
type JavaStore struct {
	Path, Password, Type, Provider string
}

// IsDefault reports whether the app uses the roots of its Java installation.
func (s JavaStore) IsDefault() bool {
	return s.Path == "" && s.Provider == "" && slices.Contains([]string{"", "JKS", "PKCS12"}, strings.ToUpper(s.Type))
}

// OwnJavaStore returns the trust store that an environment or a command names.
func OwnJavaStore(environment, command []string) JavaStore {
	return parseJavaStore(slices.Concat(splitOptions(Lookup(environment, javaVariable)), laterJavaOptions(environment, command)))
}

// laterJavaOptions returns the options that Java reads after javaVariable, in their order.
func laterJavaOptions(environment, command []string) []string {
	options := splitOptions(Lookup(environment, "JDK_JAVA_OPTIONS"))
	for _, argument := range command {
		if strings.HasPrefix(argument, "-D") {
			options = append(options, argument)
		} else { // it may be a line for a shell
			options = append(options, splitOptions(argument)...)
		}
	}
	return append(options, splitOptions(Lookup(environment, javaFinalVariable))...)
}

var (
	optionPattern = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
	quotedPattern = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)
)

// splitOptions splits at spaces outside quotes, and removes the quotes.
func splitOptions(text string) []string {
	options := optionPattern.FindAllString(text, -1)
	for i, option := range options {
		options[i] = quotedPattern.ReplaceAllString(option, "$1$2")
	}
	return options
}

func parseJavaStore(options []string) (s JavaStore) {
	for _, option := range options {
		switch name, value, _ := strings.Cut(option, "="); name {
		case trustStoreOption:
			s.Path = value
		case trustStoreOption + "Password":
			s.Password = value
		case trustStoreOption + "Type":
			s.Type = value
		case trustStoreOption + "Provider":
			s.Provider = value
		}
	}
	return s
}

// trustOptions returns the options that select the sidecar's trust store, and reports whether they
// belong into javaFinalVariable. They name no password, because the store accepts any.
func trustOptions(s Settings) (options string, final bool) {
	options = trustStoreOption + "=" + s.TrustStore
	if strings.ContainsAny(s.TrustStore, " \t'") {
		options = `"` + options + `"`
	}
	if own := OwnJavaStore(s.Before, s.Command); own.Type != "" {
		options += " " + trustStoreOption + "Type=PKCS12"
	}
	return options, !parseJavaStore(laterJavaOptions(s.Before, s.Command)).IsDefault()
}

// JavaHomes returns the installations of Java that a command may use.
func JavaHomes(environment, command []string) []string {
	var homes, programs []string
	if len(command) > 0 && filepath.Base(command[0]) == "java" {
		programs = append(programs, command[0])
	}
	if home := Lookup(environment, "JAVA_HOME"); home != "" {
		programs = append(programs, filepath.Join(home, "bin", "java"))
	}
	for _, dir := range filepath.SplitList(Lookup(environment, "PATH")) {
		if program := filepath.Join(dir, "java"); exists(program) {
			programs = append(programs, program)
			break
		}
	}
	for _, program := range programs {
		if target, err := filepath.EvalSymlinks(program); err == nil {
			homes = append(homes, filepath.Dir(filepath.Dir(target)))
		}
	}
	return homes
}

// DefaultJavaStores returns the trust store that each installation uses by default.
func DefaultJavaStores(homes []string) (stores []string) {
	for _, home := range homes {
		for _, name := range []string{"lib/security/jssecacerts", "lib/security/cacerts", "jre/lib/security/jssecacerts", "jre/lib/security/cacerts"} {
			if store := filepath.Join(home, name); exists(store) {
				stores = append(stores, store)
				break
			}
		}
	}
	return stores
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
