// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
)

func TestPodsOfReleaseAreRestoredWithTheirRuns(t *testing.T) {
	for release, uids := range map[string][]string{
		"18891cf0": {
			"855ea7ad-89c4-45e1-8f82-22b41554e569", // search
			"269d63f5-d898-4f6a-98e3-cc52bd526a0b", // index
			"dcf4cc34-307d-490a-b7d3-c3bb1c6ccbcd", // feed-0
			"dd8503d1-25c6-49dd-ae81-64e760a74923", // train
			"dfdc7976-4930-4f08-bc43-e3f5f7c6f7e6", // billing
			"46fd1cd8-38c1-4d0e-895e-18bb9d2a8f01", // audit
		},
		"a16488f1": { // also has limits of Java heaps, and pods that are being deleted
			"789c7d76-f0f9-4e82-9d22-cf0b6e89f6ac", // drain
			"936fcc8c-71c5-48d3-9a12-31f8fe9d3958", // mail
			"277a957d-8e5b-4c19-8226-312451ed24db", // audit
			"b9c4c1bd-1e5f-422d-aa2f-29e059ac040c", // search
			"c0c8e897-c22a-4e27-9d78-365f2422d80b", // billing
			"07801cf6-f353-44f3-a406-ee964dd7f6af", // checkout
			"86b37c01-954f-4a72-887d-0593754f9b5b", // vector
			"dd12ce03-089a-4293-a679-fe03b7468c92", // orders
			"e19af99b-0313-445c-9300-18ffd3731e5d", // db
			"e31a9310-5bad-48d7-9ca7-87be7e232972", // idle
			"482c8306-006d-429f-88a0-fcd8fb81030c", // basket
		},
		"acaf7be7": {
			"db9c23f8-3edf-4e46-9961-6f5000ee5041", // checkout
			"03e9a98e-952b-43b6-97b1-8167e64dc178", // health
			"41e71ca2-7b07-4909-8d48-e1b316f24447", // disk
			"6ca3b095-4b25-4de4-b198-6e34482b6a3c", // search
			"b8bc48ab-ed0a-45be-b8fc-a7cd56d46ad1", // batch
			"cdffc065-9cfa-4341-b3d2-3ceb05a514e1", // audit
			"47a964d4-83a8-4007-acc1-6208c766d1e7", // worker
			"8450f0de-53f6-46fa-a182-c0cbf170ff2b", // orders
			"c367f9d4-3244-4fbd-96bc-4d097dbc18f8", // agent
		},
		"a62ab79d": { // also has the periods, timeouts and thresholds of probes
			"61f56f6f-25c0-4d86-ba98-443b158b7ffa", // reports
			"193391f3-8fef-4b11-932b-9f5ed68c9c47", // agent
			"a28203a8-172d-4621-9456-26632c822984", // cache
			"6cd2cb1a-3093-4003-bed6-bbd5eb15633d", // fresh
			"ae2de971-766f-4826-9543-1e53ddcd99a1", // billing
			"3188c22e-7a4c-4005-a4b0-0b4a7d70be08", // slow
			"aa44af34-2be3-411d-885e-f097ba310343", // mail
			"6cf7d3d1-f16c-437f-8ebd-fc4ffd0ddee6", // hang
			"77cadf3c-2f64-4ce2-9fd9-d737892d7cd0", // worker
			"641195bb-2673-4b88-92a1-28cd828541cd", // queue
			"d24f1450-8d1c-4cb6-b0fd-249c076285ee", // checkout
			"b6e440cb-812c-442f-ad29-e49671ca1a17", // db
			"eda032a5-0302-45aa-8698-6ca1026f18ad", // frozen
			"c2ef0abc-a386-4b67-80c8-7de0f3a3139b", // index
		},
	} {
		t.Run(release, func(t *testing.T) {
			s, err := spool.Open(filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "node", ".spool"))
			must(t, err)
			defer s.Close()
			k := NewKubernetes(nil, "node-1", KubernetesOptions{})
			must(t, k.Restore(s.State(spool.Pods)))
			restored := podFile{Version: 1}
			for _, uid := range uids {
				restored.Pods = append(restored.Pods, k.cache.byUID(uid))
			}
			released.CheckLoaded(t, filepath.Join(s.Path(), "pods.json"), restored)
		})
	}
}
