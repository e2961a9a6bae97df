#!/usr/bin/env bash
# Creates the store azblob://ACCOUNT/CONTAINER in the resource group coredumps, and an identity with
# a role for each program. The conditions of the roles restrict them to some objects; for a store
# with a prefix, replace PREFIX/ in them. The AKS cluster needs the options --enable-oidc-issuer and
# --enable-workload-identity.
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

az group create --name=coredumps --location="$location"
# The default, Standard_RAGRS, would copy all cores to a second region. In a region without
# availability zones, use Standard_LRS.
az storage account create --name="$account" --resource-group=coredumps --sku=Standard_ZRS --allow-blob-public-access=false
az storage container-rm create --name="$container" --storage-account="$account" --resource-group=coredumps
issuer=$(az aks show --name="$cluster" --resource-group="$cluster_group" --query=oidcIssuerProfile.issuerUrl --output=tsv)
subscription=$(az account show --query=id --output=tsv)
scope=$(az storage account show --name="$account" --query=id --output=tsv)/blobServices/default/containers/$container
for program in nodehandler apiserver gc; do
  az identity create --name=coredump-$program --resource-group=coredumps
  az identity federated-credential create --name=coredump --identity-name=coredump-$program --resource-group=coredumps \
    --issuer="$issuer" --subject=system:serviceaccount:coredump-system:coredump-$program --audiences=api://AzureADTokenExchange
  az role definition create --role-definition="$(sed "s|SUBSCRIPTION|$subscription|" "$here/$program.json")"
  az role assignment create --role=coredump-$program --scope="$scope" \
    --assignee-principal-type=ServicePrincipal \
    --assignee-object-id="$(az identity show --name=coredump-$program --resource-group=coredumps --query=principalId --output=tsv)" \
    --condition-version=2.0 --condition="$(sed 's|PREFIX/||' "$here/$program.condition")"
done
