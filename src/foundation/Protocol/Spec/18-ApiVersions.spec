api 18 ApiVersions 0-4 flexible 3+

request
  ClientSoftwareName string 3+ ignorable                      # the client library's name, of letters, digits, dots and hyphens
  ClientSoftwareVersion string 3+ ignorable                   # the client library's version, of the same letters

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ApiKeys []ApiVersion 0+                                     # the APIs that the broker serves
    ApiKey int16 0+                                           # the number of the API
    MinVersion int16 0+                                       # the lowest version, inclusive
    MaxVersion int16 0+                                       # the highest version, inclusive
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  SupportedFeatures []SupportedFeatureKey 3+ tag 0 3+ ignorable  # the features that the broker has code for
    Name string 3+                                            # the feature's name
    MinVersion int16 3+                                       # the lowest version, inclusive
    MaxVersion int16 3+                                       # the highest version, inclusive
  FinalizedFeaturesEpoch int64 3+ tag 1 3+ = -1 ignorable     # the metadata offset that the finalized features are as of, -1 where unknown
  FinalizedFeatures []FinalizedFeatureKey 3+ tag 2 3+ ignorable  # the features that the whole cluster agreed on
    Name string 3+                                            # the feature's name
    MaxVersionLevel int16 3+                                  # the highest level, inclusive
    MinVersionLevel int16 3+                                  # the lowest level, inclusive
  ZkMigrationReady bool 3+ tag 3 3+ = false ignorable         # a leftover of the way out of ZooKeeper: always false
