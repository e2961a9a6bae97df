// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"compress/gzip"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

//go:embed testdata/*.json.gz
var incidents embed.FS

// Incident contains the objects and logs of a cluster at one time.
type Incident struct {
	Time time.Time
	// Objects are the items of each resource, such as pods.
	Objects map[string][]any
	// Logs contains the runs "current" and "previous" for each NAMESPACE/POD/CONTAINER.
	Logs map[string]map[string]struct{ Body string }
}

// Replay serves an incident in testdata, which was recorded on a real node.
func (c *Cluster) Replay(name string) *Incident {
	c.Helper()
	file, err := incidents.Open("testdata/" + name + ".json.gz")
	if err != nil {
		c.Fatal(err)
	}
	defer file.Close()
	i := c.NewIncident()
	content, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(content).Decode(i)
	}
	if err != nil {
		c.Fatal(err)
	}
	return i
}

// objectPath matches the namespace, the resource, the name and the log in a path of Kubernetes.
var objectPath = regexp.MustCompile(`^/apis?/(?:apps/|batch/)?v1(?:/namespaces/([^/]+))?/(\w+)(?:/([^/]+))?(/log)?$`)

// NewIncident serves an empty incident in place of all objects of Kubernetes. Denied can contain
// its resources, its namespaces, and "get pods/log".
func (c *Cluster) NewIncident() *Incident {
	i := &Incident{Time: Now, Objects: map[string][]any{}, Logs: map[string]map[string]struct{ Body string }{}}
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		w.Header().Set("Date", i.Time.UTC().Format(http.TimeFormat))
		m := objectPath.FindStringSubmatch(r.URL.Path)
		if m == nil {
			return false
		}
		namespace, resource, name, isLog := m[1], m[2], m[3], m[4] != ""
		items := i.find(namespace, resource, name, fields.ParseSelectorOrDie(r.FormValue("fieldSelector")))
		switch {
		case c.Denied[resource] || c.Denied[namespace] || isLog && c.Denied["get pods/log"]:
			Refuse(w, apierrors.NewForbidden(schema.GroupResource{Resource: resource}, name, errors.New("no")))
		case resource == "secrets" || resource == "configmaps" && !strings.Contains(r.Header.Get("Accept"), "PartialObjectMetadata"):
			c.Errorf("%s requests values, want only the metadata of ConfigMaps", r.URL)
		case name == "":
			Reply(w, map[string]any{"items": items})
		case items == nil:
			Refuse(w, apierrors.NewNotFound(schema.GroupResource{Resource: resource}, name))
		case isLog:
			run := map[bool]string{false: "current", true: "previous"}[r.FormValue("previous") == "true"]
			fmt.Fprint(w, i.Logs[namespace+"/"+name+"/"+r.FormValue("container")][run].Body)
		default:
			Reply(w, items[0])
		}
		return true
	}
	return i
}

// find returns the objects of a resource. An empty namespace or name selects all.
func (i *Incident) find(namespace, resource, name string, selector fields.Selector) (items []map[string]any) {
	for _, object := range i.Objects[resource] {
		var u unstructured.Unstructured
		if data, err := json.Marshal(object); err != nil || json.Unmarshal(data, &u.Object) != nil {
			panic(object)
		}
		own := fields.Set{}
		for _, r := range selector.Requirements() {
			own[r.Field], _, _ = unstructured.NestedString(u.Object, strings.Split(r.Field, ".")...)
		}
		if (namespace == "" || u.GetNamespace() == namespace) && (name == "" || u.GetName() == name) && selector.Matches(own) {
			items = append(items, u.Object)
		}
	}
	return items
}
