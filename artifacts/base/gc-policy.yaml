# Retention limits for individual namespaces, for --config of gc. The flags in gc.yaml set the
# defaults. 0 disables a rule.
#
# namespaces:
#   payments:
#     maxAge: 90d
#     maxPerContainer: 50
#     maxBytes: 500Gi
