api 39 RenewDelegationToken 1-2 flexible 2+

request
  Hmac bytes 0+                                               # the token's secret
  RenewPeriodMs int64 0+                                      # how long it is to live from now on, in ms; -1 for the broker's setting

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ExpiryTimestampMs int64 0+                                  # when it expires unless renewed, UTC ms since 1970
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
