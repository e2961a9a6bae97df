// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// kindOfCode contains the error codes of Azure whose kind does not follow from the HTTP status.
// https://learn.microsoft.com/rest/api/storageservices/blob-service-error-codes
var kindOfCode = map[bloberror.Code]error{
	bloberror.AuthenticationFailed:        storage.ErrCredentials,
	bloberror.InvalidAuthenticationInfo:   storage.ErrCredentials,
	bloberror.NoAuthenticationInformation: storage.ErrCredentials,
	bloberror.BlobAlreadyExists:           storage.ErrExists,
	bloberror.UnauthorizedBlobOverwrite:   storage.ErrExists, // the credentials can only create blobs
	bloberror.BlobArchived:                storage.ErrArchived,
	bloberror.BlobBeingRehydrated:         storage.ErrArchived,
	bloberror.CRC64Mismatch:               storage.ErrCorrupt,
	bloberror.InvalidBlockList:            storage.ErrUnavailable, // another upload removed the blocks
	bloberror.BlobImmutableDueToPolicy:    storage.ErrDenied,
	bloberror.SnapshotsPresent:            storage.ErrDenied, // an administrator must delete them
	bloberror.ServerBusy:                  storage.ErrBusy,
	bloberror.RequestBodyTooLarge:         storage.ErrInvalid,
}

// Kind implements httpstore.Client.
func (s *store) Kind(err error) error { return kindOf(err) }

// Explain implements httpstore.Client. The text of the SDK contains the whole response.
func (s *store) Explain(err error) error {
	if errors.Is(kindOf(err), storage.ErrDenied) && usesMachine() {
		return fmt.Errorf("%w; the program has used the machine's identity, because it has no workload identity", explain(err))
	}
	return explain(err)
}

// kindOf returns the kind of err, or nil if it has none.
func kindOf(err error) error {
	if kind := httpstore.KindOf(err); kind != nil || err == nil {
		return kind
	}
	var identity *azidentity.AuthenticationFailedError
	if errors.As(err, &identity) && identity.RawResponse != nil && identity.RawResponse.StatusCode < 500 {
		return storage.ErrCredentials
	}
	var resp *azcore.ResponseError
	if !errors.As(err, &resp) {
		return storage.ErrUnavailable // there is no valid response
	}
	if kind := kindOfCode[bloberror.Code(resp.ErrorCode)]; kind != nil {
		return kind
	}
	return httpstore.KindOfStatus(resp.StatusCode)
}

// temporary reports whether a request of an upload that failed with err can succeed later.
func temporary(err error) bool {
	return httpstore.IsTemporary(kindOf(err)) && !bloberror.HasCode(err, bloberror.InvalidBlockList)
}

// changed returns ErrChanged if err is the failure of a condition for the ETag, and err otherwise.
func changed(err error) error {
	var resp *azcore.ResponseError
	if errors.As(err, &resp) && resp.StatusCode == http.StatusPreconditionFailed {
		return storage.ErrChanged
	}
	return err
}

func explain(err error) error {
	var proxy *httpstore.ProxyError
	var resp *azcore.ResponseError
	var identity *azidentity.AuthenticationFailedError
	var urlErr *url.Error
	kind := kindOf(err)
	switch {
	case errors.As(err, &proxy):
		return httpstore.Explained{Text: proxy.Error(), Err: err}
	case errors.As(err, &identity) && identity.RawResponse != nil:
		return httpstore.Explained{Text: "get token: " + firstLine(description(identity.RawResponse), kind), Err: err}
	case errors.As(err, &resp):
		text := resp.ErrorCode
		if detail := authenticationDetail(resp.RawResponse); detail != "" {
			text += " (" + firstLine(detail, kind) + ")"
		}
		return httpstore.Explained{Text: fmt.Sprintf("%s, HTTP status %d", text, resp.StatusCode), Err: err}
	case errors.As(err, &urlErr):
		return httpstore.Explained{Text: urlErr.Err.Error(), Err: err}
	}
	// Microsoft's library for tokens puts the cause of "server response error:" on the next line.
	// Its other further lines are omitted, because they can contain a token.
	text := strings.ReplaceAll(err.Error(), "error:\n", "error:")
	return httpstore.Explained{Text: firstLine(text, kind), Err: err}
}

// description returns the reason in a response of the token service, such as "AADSTS70021: No
// matching federated identity record found".
func description(resp *http.Response) string {
	var body struct {
		Description string `json:"error_description"`
	}
	data, _ := runtime.Payload(resp)
	if json.Unmarshal(data, &body) != nil || body.Description == "" {
		return resp.Status
	}
	return body.Description
}

// authenticationDetail returns why the store does not accept the credentials, such as "Request date
// header too old: 'Fri, …'" if the clock is wrong, or "".
func authenticationDetail(resp *http.Response) string {
	var body struct {
		Detail string `xml:"AuthenticationErrorDetail"`
	}
	if runtime.UnmarshalAsXML(resp, &body) != nil {
		return ""
	}
	return body.Detail
}

// firstLine returns the first line of a message, cut to the limit for an error of the kind.
func firstLine(s string, kind error) string {
	line, _, _ := strings.Cut(strings.TrimSpace(s), "\n")
	return httpstore.Message(strings.TrimSpace(line), kind)
}
