api 57 UpdateFeatures 0-2 flexible 0+

request
  TimeoutMs int32 0+ = 60000                                  # how long the broker may take, in ms
  FeatureUpdates []FeatureUpdateKey 0+                        # one entry a feature
    Feature string 0+                                         # the feature
    MaxVersionLevel int16 0+                                  # the level to finalize; below 1 removes the feature
    AllowDowngrade bool 0                                     # whether the level may go down
    UpgradeType int8 1+ = 1                                   # 1 up only, 2 down where nothing is lost, 3 down whatever is lost
  ValidateOnly bool 1+ = false                                # check the request, change nothing

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
  Results []UpdatableFeatureResult 0-1 ignorable              # one entry a thing asked for
    Feature string 0+                                         # the feature
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+                            # the same in words, null where the code says it all
