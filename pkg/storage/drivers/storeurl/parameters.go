// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storeurl

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/duration"
)

// Parameter is a parameter in the query of a URL.
type Parameter struct {
	Name string
	// Value describes the allowed values, such as "1 to 64".
	Value string
	// Usage describes the parameter in Markdown.
	Usage string
	// Set stores a value, or returns an error that describes the allowed values without it.
	Set func(value string) error
}

// Parameters are the parameters of a scheme. Its methods add parameters, like those of
// flag.FlagSet. If the variable of a parameter has a value, the documentation shows it as the
// default.
type Parameters []Parameter

// Parse sets the parameters in the query of u. Its error has a line for each invalid parameter.
func (p Parameters) Parse(u *url.URL) error {
	values, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return errors.New(`parameters: must be separated by "&"; write a semicolon as %3B, and a percent sign as %25`)
	}
	var names []string
	for name := range values {
		names = append(names, name)
	}
	slices.Sort(names)
	var errs []error
	for _, name := range names {
		i := slices.IndexFunc(p, func(known Parameter) bool { return known.Name == name })
		switch {
		case i < 0:
			errs = append(errs, p.unknown(name, values[name][0]))
		case len(values[name]) > 1:
			errs = append(errs, fmt.Errorf("parameter %s occurs %d times: it can only be set once", name,
				len(values[name])))
		default:
			if err := p[i].Set(values[name][0]); err != nil {
				errs = append(errs, fmt.Errorf("parameter %s: %w", name, err))
			}
		}
	}
	return errors.Join(errs...)
}

var parameterName = regexp.MustCompile(`^[A-Za-z][\w.-]{0,39}$`)

// unknown returns the error for an unknown parameter. It omits a name that may be a secret: one
// with unusual characters, or with no value other than the padding of base64.
func (p Parameters) unknown(name, value string) error {
	if !parameterName.MatchString(name) || strings.Trim(value, "=") == "" {
		return fmt.Errorf("unknown parameter: must be NAME=VALUE, where NAME is one of %s", p.names())
	}
	return fmt.Errorf("unknown parameter %q: must be one of %s", name, p.names())
}

func (p Parameters) names() string {
	var names []string
	for _, known := range p {
		names = append(names, known.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// Func adds a parameter with its own rules. The value describes what is allowed.
func (p *Parameters) Func(name, value, usage string, set func(string) error) {
	*p = append(*p, Parameter{Name: name, Value: value, Usage: usage, Set: set})
}

// String adds a parameter that accepts any text except an empty one.
func (p *Parameters) String(to *string, name, value, usage string) {
	p.Func(name, value, usage, func(s string) error {
		*to = s
		if s == "" {
			return errors.New("must not be empty")
		}
		return nil
	})
}

// Endpoint adds a parameter that accepts the URL of a server without a path.
func (p *Parameters) Endpoint(to *string, name, usage string) {
	const allowed = "http[s]://host[:port]"
	p.Func(name, allowed, usage, func(s string) error {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
			strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
			return errors.New("must be " + allowed)
		}
		*to = u.Scheme + "://" + u.Host
		return nil
	})
}

// Enum adds a parameter that accepts one of the allowed texts.
func (p *Parameters) Enum(to *string, name, usage string, allowed ...string) {
	p.Func(name, strings.Join(allowed, ", "), usage+defaultOf(*to), func(s string) error {
		*to = s
		if !slices.Contains(allowed, s) {
			return fmt.Errorf("must be one of %s", strings.Join(allowed, ", "))
		}
		return nil
	})
}

// Bool adds a parameter that accepts true and false.
func (p *Parameters) Bool(to *bool, name, usage string) {
	p.Func(name, "true, false", usage+defaultOf(*to), func(s string) error {
		if *to = s == "true"; s != "true" && s != "false" {
			return errors.New("must be true or false")
		}
		return nil
	})
}

// Int adds a parameter that accepts a number.
func (p *Parameters) Int(to *int, name string, minimum, maximum int, usage string) {
	allowed := fmt.Sprintf("%d to %d", minimum, maximum)
	p.Func(name, allowed, usage+defaultOf(*to), func(s string) error {
		n, err := strconv.Atoi(s)
		if *to = n; err != nil || n < minimum || n > maximum {
			return fmt.Errorf("must be a number from %s", allowed)
		}
		return nil
	})
}

// Size adds a parameter that accepts a number of bytes, such as 8Mi.
func (p *Parameters) Size(to *int64, name string, minimum, maximum int64, usage string) {
	allowed := fmt.Sprintf("%v to %v", quantity(minimum), quantity(maximum))
	p.Func(name, allowed, usage+defaultOf(quantity(*to)), func(s string) error {
		n, err := bytesize.Parse(s)
		if *to = n; err != nil || n < minimum || n > maximum {
			return fmt.Errorf("must be a size in bytes from %s, for example 8Mi", allowed)
		}
		return nil
	})
}

func quantity(n int64) *resource.Quantity { return resource.NewQuantity(n, resource.BinarySI) }

// Duration adds a parameter that accepts a duration, such as 30s.
func (p *Parameters) Duration(to *time.Duration, name string, minimum, maximum time.Duration, usage string) {
	allowed := fmt.Sprintf("%v to %v", model.Duration(minimum), model.Duration(maximum))
	p.Func(name, allowed, usage+defaultOf(model.Duration(*to)), func(s string) error {
		d, err := duration.Parse(s)
		if *to = d; err != nil || d < minimum || d > maximum {
			return fmt.Errorf("must be a duration from %s, for example 30s", allowed)
		}
		return nil
	})
}

func defaultOf(value any) string {
	if s := fmt.Sprint(value); s != "" {
		return " Default: `" + s + "`."
	}
	return ""
}
