# shellcheck shell=bash
# Stand-ins for the commands that the setup scripts run. Each object of the account is a file in
# $ACCOUNT, which contains the command that has written it. A new role is invisible until sleep is
# called. $CLUSTER is the cluster of kubectl, and commands that begin with $DENIED fail.

aws() (cloud aws "$@")
az() (cloud az "$@")
gcloud() (cloud gcloud "$@")
kubectl() (cloud kubectl "$@")
mc() (cloud mc "$@")
openssl() { echo "$RANDOM$RANDOM"; }
sleep() { [[ $DENIED == sleep ]] || : >invisible; }

fail() {
  echo "$1" >&2
  exit 1
}
has() { [[ -e $ACCOUNT/$1 ]]; }
answer() { if has "$1"; then echo "$2"; else echo "${3:-}"; fi; }
put() { echo "$command ${2:-}" >"$ACCOUNT/$1"; }
add() { if has "$1"; then fail "$2"; else put "$1"; fi; }
visible() { if ! has "$1" || [[ $(<invisible) == "$1" ]]; then fail "$2"; fi; }

# The flag --role-name becomes the variable _role_name.
# shellcheck disable=SC2154
cloud() {
  local command=$* arg flag file
  for arg; do
    flag=${arg%%=*}
    flag=${flag//-/_}
    if [[ $arg == --*=* ]]; then printf -v "${flag#_}" %s "${arg#*=}"; fi
  done
  if [[ $DENIED && $command == "$DENIED"* ]]; then fail AccessDenied; fi
  case $command in
  'kubectl apply '*) ;;
  'kubectl get namespace kube-system '*) echo "uid-$CLUSTER" ;;
  'kubectl get secret '*) answer "secret $CLUSTER $4" "secret/$4" ;;
  'kubectl create secret '*) add "secret $CLUSTER $5" 'already exists' ;;

  'mc admin policy create '*) put "policy $6" "$(<"$7")" ;;
  'mc admin policy attach '*) put "attachment $_user" ;;
  'mc admin user add '*) put "key $6" ;;

  'aws iam create-user '*) add "user $_user_name" '(EntityAlreadyExists)' ;;
  'aws iam put-'*) put "policy ${_user_name:-$_role_name}" "$(<"${_policy_document#file://}")" ;;
  'aws iam list-access-keys '*) answer "key $_user_name" AKIA ;;
  'aws iam create-access-key '*) echo "$command" >>"$ACCOUNT/key $_user_name" && printf 'AKIA\tsecret\n' ;;
  'aws iam create-role '*) add "role $_role_name" '(EntityAlreadyExists)' && echo "role $_role_name" >invisible ;;
  'aws iam get-role '*) has "role $_role_name" && echo "arn:aws:iam::1:role/$_role_name" ;;
  'aws eks describe-cluster '*) echo "arn:aws:eks:$CLUSTER:1:cluster/$_name" ;;
  'aws eks describe-addon '*) has "addon $CLUSTER" ;;
  'aws eks create-addon '*) add "addon $CLUSTER" '(ResourceInUseException)' ;;
  'aws eks list-pod-identity-associations '*) answer "association $CLUSTER $_service_account" a-1 ;;
  'aws eks create-pod-identity-association '*)
    visible "role ${_role_arn#*/}" '(InvalidParameterException): Role provided in the request does not exist.'
    add "association $CLUSTER $_service_account" '(ResourceInUseException)'
    ;;

  'az account show '*) echo subscription ;;
  'az aks show '*workloadIdentity.enabled*) answer no-workload-identity '' true ;;
  'az aks show '*) echo "https://issuer.invalid/$_resource_group/$_name/" ;;
  'az group exists '*) answer group true false ;;
  'az group create '*) put group ;;
  'az storage account list '*) answer account dumps ;;
  'az storage account create '*) put account ;;
  'az storage account show '*) echo "/accounts/$_name" ;;
  'az storage container-rm exists '*) answer "container $_name" true false ;;
  'az storage container-rm create '*) put "container $_name" ;;
  'az identity list '*) for file in "$ACCOUNT"/identity*; do echo "${file##* }"; done ;;
  'az identity create '*) put "identity $_name" ;;
  'az identity show '*) has "identity $_name" && echo "$_query-$_name" ;;
  'az identity federated-credential create '*) put "credential $_identity_name $_name" ;;
  'az identity federated-credential list '*)
    has "identity $_identity_name" || fail '(ParentResourceNotFound)'
    for file in "$ACCOUNT/credential $_identity_name "*; do
      if [[ -e $file ]]; then sed 's/.*--issuer=//; s/ .*//' "$file"; fi
    done
    ;;
  'az role definition create '*)
    [[ $_role_definition =~ coredump-[a-z]+ ]]
    add "role ${BASH_REMATCH[0]}" '(RoleDefinitionWithSameNameExists)' && echo "role ${BASH_REMATCH[0]}" >invisible
    ;;
  'az role assignment create '*)
    visible "role $_role" "Role '$_role' doesn't exist."
    add "assignment ${_scope##*/} $_assignee_object_id" '(RoleAssignmentExists)'
    ;;

  'gcloud projects describe '*) echo 123 ;;
  'gcloud storage buckets list '*) answer bucket dumps ;;
  'gcloud storage buckets create '*) add bucket 'HTTPError 409' ;;
  'gcloud storage buckets describe '*'(uniform_bucket_level_access)') answer acls False True ;;
  'gcloud storage buckets describe '*'(soft_delete_policy.retentionDurationSeconds)') answer soft-delete 604800 0 ;;
  'gcloud storage buckets get-iam-policy '*) has bucket && printf '%s\n' "$(<"$ACCOUNT/bindings")" ;;
  'gcloud iam roles describe '*) has "role $5" ;;
  'gcloud iam roles create '*) add "role $5" 'already exists' ;;
  *) fail "no stand-in for: $command" ;;
  esac
}
