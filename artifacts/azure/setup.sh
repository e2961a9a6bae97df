#!/usr/bin/env bash
# Creates the store azblob://ACCOUNT/CONTAINER in the resource group coredumps, and an identity with
# a role for each program. The conditions of the roles restrict them to some objects; for a store
# with a prefix, replace PREFIX/ in them. The AKS cluster needs the options --enable-oidc-issuer and
# --enable-workload-identity. Each cluster gets its own identities. At the end, the script prints
# their client IDs as values for the chart.
#
#   artifacts/azure/setup.sh LOCATION ACCOUNT CONTAINER CLUSTER CLUSTER_GROUP
set -euo pipefail
if (($# != 5)); then
  echo "usage: artifacts/azure/setup.sh LOCATION ACCOUNT CONTAINER CLUSTER CLUSTER_GROUP" >&2
  exit 2
fi
location=$1
account=$2
container=$3
cluster=$4
cluster_group=$5
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=artifacts/setup-common.sh
. "$here/../setup-common.sh"

issuer=$(az aks show --name="$cluster" --resource-group="$cluster_group" --query=oidcIssuerProfile.issuerUrl --output=tsv)
# Since Kubernetes 1.34, AKS enables the issuer by default, but not workload identity.
enabled=$(az aks show --name="$cluster" --resource-group="$cluster_group" --query=securityProfile.workloadIdentity.enabled --output=json)
if [[ ! $issuer || $enabled != true ]]; then
  echo "The cluster $cluster needs the options --enable-oidc-issuer and --enable-workload-identity." >&2
  exit 1
fi

# For an object that exists, "create" would replace its settings, or fail in another location.
group=--resource-group=coredumps
exists=$(az group exists --name=coredumps --output=json)
[[ $exists == true ]] || az group create --name=coredumps --location="$location"
accounts=$(az storage account list $group --query='[].name' --output=tsv)
# The default, Standard_RAGRS, would copy all cores to a second region. In a region without
# availability zones, use Standard_LRS.
grep -qxF "$account" <<<"$accounts" ||
  az storage account create --name="$account" $group --location="$location" --sku=Standard_ZRS --allow-blob-public-access=false
exists=$(az storage container-rm exists --name="$container" --storage-account="$account" $group --query=exists --output=json)
[[ $exists == true ]] || az storage container-rm create --name="$container" --storage-account="$account" $group

subscription=$(az account show --query=id --output=tsv)
scope=$(az storage account show --name="$account" --query=id --output=tsv)/blobServices/default/containers/$container
identities=$(az identity list $group --query='[].name' --output=tsv)
values=
for program in nodehandler apiserver gc; do
  # The first cluster gets the identity without a suffix.
  identity=coredump-$program
  suffix=-$(checksum "$issuer")
  trusted=
  if grep -qxF "$identity$suffix" <<<"$identities"; then
    identity+=$suffix
  elif grep -qxF "$identity" <<<"$identities"; then
    trusted=$(az identity federated-credential list --identity-name="$identity" $group --query='[].issuer' --output=tsv)
    if [[ $trusted ]] && ! grep -qxF "$issuer" <<<"$trusted"; then identity+=$suffix; fi
  fi
  grep -qxF "$identity" <<<"$identities" || az identity create --name="$identity" $group --location="$location"
  grep -qxF "$issuer" <<<"$trusted" ||
    az identity federated-credential create --name=coredump --identity-name="$identity" $group \
      --issuer="$issuer" --subject=system:serviceaccount:coredump-system:coredump-$program --audiences=api://AzureADTokenExchange
  principal=$(az identity show --name="$identity" $group --query=principalId --output=tsv)
  client=$(az identity show --name="$identity" $group --query=clientId --output=tsv)
  condition=$(sed 's|PREFIX/||' "$here/$program.condition")
  ensure az role definition create --role-definition="$(sed "s|SUBSCRIPTION|$subscription|" "$here/$program.json")"
  ensure az role assignment create --role=coredump-$program --scope="$scope" \
    --assignee-principal-type=ServicePrincipal --assignee-object-id="$principal" \
    --condition-version=2.0 --condition="$condition"
  values+=$'\n'"$program: {serviceAccount: {annotations: {azure.workload.identity/client-id: $client}}}"
done
echo "Add these values to the chart:$values"
